package proof

var routeAdvisers = advisers{}

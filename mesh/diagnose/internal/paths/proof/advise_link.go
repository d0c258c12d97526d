package proof

var linkAdvisers = advisers{}

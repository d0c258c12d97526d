package remedy

var routeRemedies = []*Remedy{}

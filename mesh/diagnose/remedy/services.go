package remedy

var serviceRemedies = []*Remedy{}

package remedy

var linkRemedies = []*Remedy{}

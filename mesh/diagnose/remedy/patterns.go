package remedy

var patternRemedies = []*Remedy{}

package proof

var firewallAdvisers = advisers{}

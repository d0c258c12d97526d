package proof

import (
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/remedy"
)

// advisers select the remedy of a cause and read its values from the snapshots. They run only when a text is rendered.
type advisers map[causes.Cause]func(*diagnosis) []remedy.Advice

// advice returns nil if the remedy of the rule or the cause needs no values of its own.
func (d *diagnosis) advice() []remedy.Advice {
	for _, table := range []advisers{firewallAdvisers, routeAdvisers, linkAdvisers} {
		if advise := table[d.Result.Cause]; advise != nil {
			return advise(d)
		}
	}
	return nil
}

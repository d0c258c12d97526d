package diagnose

import (
	"regexp"

	"netchecker/test/onecall"
)

// temporaryFirewallException matches the firewalls' shell programs, which the inspector replaces.
var temporaryFirewallException = regexp.MustCompile(`nft |firewall-cmd|ufw|tables\S*-save|tables\S* -w`)

// expectPlainCommands fails the test if a finding prints a shell program.
func (w *world) expectPlainCommands(f *Finding) {
	for _, s := range f.Remedy {
		if temporaryFirewallException.MatchString(s.Command) {
			continue
		}
		if err := onecall.Step(string(s.Action), s.Command, s.Keep.Command, s.Undo.Command); err != nil {
			w.t.Error(err)
		}
	}
}

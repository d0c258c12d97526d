package causes

import "time"

// Claim is one statement of a finding.
type Claim struct {
	Grade Grade `json:"grade"`
	// Node names one or several nodes; "" for the network between them, and where no node is singled out.
	Node string `json:"node"`
	// Hops are names of hops of a walk. A cause lies in one of them; packets pass all of them.
	Hops []string `json:"hops,omitempty"`
	// Paths are those whose probes were observed.
	Paths []Selector `json:"paths,omitempty"`
	// Subject is what was observed, or the cause in words.
	Subject  string `json:"subject"`
	Value    string `json:"value,omitempty"`
	Expected string `json:"expected,omitempty"`
	// Time is when the observation reached the server.
	Time time.Time `json:"time,omitzero"`
	// Passes is set if packets were seen to pass the hops or paths. No other claim calls anything healthy.
	Passes bool  `json:"passes,omitempty"`
	Cause  Cause `json:"cause,omitempty"`
	// Check is the command that confirms or rules out a cause.
	Check string `json:"check,omitempty"`
}

// Grade says how certain a claim is.
type Grade string

// The grades.
const (
	// Observed is a probe result, a counter, a setting or the kernel's answer to a look-up.
	Observed Grade = "observed"
	// Concluded is the cause that the observations prove.
	Concluded Grade = "concluded"
	// Possible is a cause that nothing rules out. There may be others.
	Possible Grade = "possible"
)

// Selector names a set of paths: "" stands for any node or kind.
type Selector struct {
	Path        string `json:"path"`
	Source      string `json:"source"`
	Destination string `json:"destination"`
	// Family is set when only one of two families is concerned.
	Family string `json:"family,omitempty"`
	// Probe is set when not all probes of the paths are concerned.
	Probe string `json:"probe,omitempty"`
}

package oracle

// Finding is what the oracle reads of a finding of /api/v1/findings.
type Finding struct {
	ID       string   `json:"id"`
	Kind     string   `json:"kind"`
	Severity string   `json:"severity"`
	Cause    string   `json:"cause"`
	Title    string   `json:"title"`
	Summary  string   `json:"summary"`
	Settled  bool     `json:"settled"`
	Remedy   []Step   `json:"remedy"`
	Check    string   `json:"check"`
	Location Location `json:"location"`
	Claims   []Claim  `json:"claims"`
	Walk     []Hop    `json:"walk"`
}

// Location is where a finding places the fault.
type Location struct {
	Scope   string   `json:"scope"`
	Nodes   []string `json:"nodes"`
	Culprit string   `json:"culprit"`
}

// Claim is one statement of a finding.
type Claim struct {
	Grade   string     `json:"grade"`
	Node    string     `json:"node"`
	Hops    []string   `json:"hops"`
	Paths   []Selector `json:"paths"`
	Subject string     `json:"subject"`
	Value   string     `json:"value"`
	Passes  bool       `json:"passes"`
	Cause   string     `json:"cause"`
	Check   string     `json:"check"`
	Measure *Measure   `json:"measure"`
}

// Hop is one place on the way of a lost packet.
type Hop struct {
	Name   string `json:"hop"`
	Node   string `json:"node"`
	State  string `json:"state"`
	Packet string `json:"packet"`
	Fact   string `json:"fact"`
	Value  string `json:"value"`
}

// Selector names probes of paths. An empty field stands for all.
type Selector struct {
	Path        string `json:"path"`
	Source      string `json:"source"`
	Destination string `json:"destination"`
	Family      string `json:"family"`
	Probe       string `json:"probe"`
}

// selects reports whether the selector covers one probe of one path. Paths inside a node must be named by both ends,
// and ping by its name: it has no say in the state of a path.
func (s Selector) selects(one Selector) bool {
	fits := func(pattern, value string) bool { return pattern == "" || pattern == value }
	isLocal := one.Source == one.Destination
	if isLocal && (s.Source == "" || s.Destination == "") || one.Probe == "icmp" && s.Probe == "" {
		return false
	}
	return fits(s.Path, one.Path) && fits(s.Source, one.Source) && fits(s.Destination, one.Destination) &&
		fits(s.Family, one.Family) && fits(s.Probe, one.Probe)
}

// isAdvisory reports whether a finding claims no harm to packets. Latency does, although it begins as info.
func (f *Finding) isAdvisory() bool { return f.Severity == "info" && f.Kind != "high_latency" }

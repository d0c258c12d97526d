package sim_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"netchecker/mesh/diagnose"
	"netchecker/mesh/diagnose/causes"
	"netchecker/probe"
	. "netchecker/test/sim"
	"netchecker/test/support/sweep"
)

// symptomsOn returns a fault with each symptom, of the packets that another fault would drop.
func symptomsOn(where Fault) []namedFault {
	isRequest := func(p *Packet) bool { return !p.Reply }
	return []namedFault{
		{"loss", func(*Cluster) Fault { return evenly(0.15, where) }},
		{"latency", delayed(where, func(time.Duration) time.Duration { return 80 * time.Millisecond })},
		{"mtu", always(only(func(p *Packet) bool { return p.Size > 1400 && !p.Row }, where))},
		{"tcp", always(only(isRequest, ofProbe(probe.TCP, where)))},
		{"ping", always(only(isRequest, ofProbe(probe.ICMP, where)))},
	}
}

// symptomOf returns the name that symptomsOn has for a finding, or else its title.
func symptomOf(f *diagnose.Finding) string {
	switch {
	case f.Kind == causes.PartialLoss:
		return "loss"
	case f.Kind == causes.HighLatency:
		return "latency"
	case f.Kind == causes.MTUBlackhole:
		return "mtu"
	case slices.Contains(f.Extent.Probes, "tcp") && !slices.Contains(f.Extent.Probes, "udp"):
		return "tcp"
	case slices.Equal(f.Extent.Probes, []string{"icmp"}):
		return "ping"
	}
	return f.Title
}

// faultSite is where a fault lies, with the nodes that its finding names.
type faultSite struct {
	name  string
	where Fault
	nodes []string
}

var faultSites = []faultSite{
	{"node", InboundDropped(4), []string{"node04"}},
	{"pair", OneWayCut(3, 4), []string{"node03", "node04"}},
	{"cluster", betweenNodes, nil},
}

// await waits until the open findings are those of some symptoms, for 20 s. None may be critical meanwhile.
func (s faultSite) await(d *doctor, symptoms ...string) {
	d.t.Helper()
	slices.Sort(symptoms)
	var got, titles []string
	for began, since := d.Now(), d.Now(); d.Now()-since < 20*time.Second; {
		if d.Now()-began > 4*time.Minute {
			d.t.Fatalf("got %q, want %q: %q", got, symptoms, titles)
		}
		got, titles = nil, nil
		for _, f := range d.open() {
			if f.Severity == causes.Critical {
				d.t.Fatalf("critical after %v: %s", d.Now()-began, f.Title)
			}
			symptom := symptomOf(&f)
			if !slices.Equal(f.Location.Nodes, s.nodes) {
				symptom += fmt.Sprint(f.Location.Nodes)
			}
			got, titles = append(got, symptom), append(titles, f.Title)
		}
		if slices.Sort(got); !slices.Equal(got, symptoms) {
			since = d.Now()
		}
	}
}

// cross adds a second fault to a first one, and then repairs the first.
func (s faultSite) cross(t *testing.T, c Config, first, second namedFault) {
	d := newAccepting(t, c).doctor
	d.live(20 * time.Second)
	d.Break("first", first.fault(d.Cluster))
	s.await(d, first.name)
	if first.name == "ping" && second.name == "tcp" { // close together, they would be one filter
		for range 2 * time.Minute / time.Second {
			d.open()
		}
	}
	d.Break("second", second.fault(d.Cluster))
	if first.name == "tcp" && second.name == "ping" { // pings are rare, and may show the same filter late
		s.await(d, first.name)
	} else {
		s.await(d, first.name, second.name)
	}
	d.Heal("first")
	s.await(d, second.name)
}

func TestSymptoms_TwoFaultsOfTheSamePathsAreBothNamed(t *testing.T) {
	t.Parallel()
	sample := []string{"node/mtu_then_tcp", "node/tcp_then_mtu", "node/latency_then_mtu", "node/loss_then_tcp"}
	for _, site := range faultSites {
		for _, first := range symptomsOn(site.where) {
			for _, second := range symptomsOn(site.where) {
				name := fmt.Sprintf("%s/%s_then_%s", site.name, first.name, second.name)
				if first.name != second.name && (sweep.Enabled || slices.Contains(sample, name)) {
					t.Run(name, func(t *testing.T) { site.cross(t, Config{Nodes: 5}, first, second) })
				}
			}
		}
	}
}

func TestSymptoms_AreBothNamedInOtherMeshes(t *testing.T) {
	sweep.Only(t)
	t.Parallel()
	site := faultSites[0]
	faults := symptomsOn(site.where)
	loss, latency, mtu, tcp := faults[0], faults[1], faults[2], faults[3]
	for name, c := range map[string]Config{
		"sampled": {Nodes: 66},
	} {
		for _, both := range [][2]namedFault{{latency, mtu}, {mtu, tcp}, {tcp, loss}} {
			t.Run(fmt.Sprintf("%s/%s_then_%s", name, both[0].name, both[1].name), func(t *testing.T) {
				site.cross(t, c, both[0], both[1])
			})
		}
	}
}

func TestSymptoms_BlockedTCPLeavesFilteredPingsOneFinding(t *testing.T) {
	d, cluster := newAccepting(t, Config{Nodes: 5}).doctor, faultSites[2]
	d.Break("pings", ofProbe(probe.ICMP, betweenNodes))
	cluster.await(d, "ping")
	d.Break("tcp", PortBlocked(4, probe.TCP))
	cluster.await(d, "ping", "tcp[node04]")
}

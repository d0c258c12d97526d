package wire

import (
	"math"
	"strings"
	"time"
	"unicode"

	"netchecker/mesh"
	"netchecker/probe"
)

// Key is the agent's node and network: what it says itself, or what the original server guessed
// from the pod's name.
func (r *Record) Key() mesh.Key {
	k := mesh.Key{Node: r.NodeName}
	if n, err := mesh.ParseNetwork(r.Network); err == nil {
		k.Network = n
	} else if strings.Contains(r.Name, "hostnet") {
		k.Network = mesh.Host
	}
	return k
}

// Label is the value of the original metrics' agent label.
func (r *Record) Label() string { return LabelOf(r.Key()) }

// LabelOf returns that label of an agent.
func LabelOf(k mesh.Key) string {
	return k.Node + [...]string{"-private_network", "-host_network"}[k.Network]
}

// ProbeSeries is one HTTP probe's result in figures, NaN where the agent sent nonsense. Times are in ms.
type ProbeSeries struct {
	URL                                                                         string
	ConnectionResult, HTTPCode                                                  float64
	Total, ContentTransfer, TCPConnection, DNSLookup, Connect, ServerProcessing float64
}

// MaxProbeSeries bounds the URLs of one agent that become series.
const MaxProbeSeries = 64

// Series returns the distinct probes of a report; of two with one URL the later counts.
func (r *Report) Series() []ProbeSeries {
	var out []ProbeSeries
	at := map[string]int{}
	for i := range r.NetworkProbes {
		p := probeSeries(&r.NetworkProbes[i])
		if j, known := at[p.URL]; known {
			out[j] = p
		} else if len(out) < MaxProbeSeries {
			at[p.URL] = len(out)
			out = append(out, p)
		}
	}
	return out
}

func probeSeries(p *probe.HTTPResult) ProbeSeries {
	return ProbeSeries{URL: strings.Map(withoutControl, p.URL),
		ConnectionResult: figure(p.ConnectionResult, 1), HTTPCode: figure(p.HTTPCode, 999),
		Total: figure(p.Total, maxMillis), ContentTransfer: figure(p.ContentTransfer, maxMillis),
		TCPConnection: figure(p.TCPConnection, maxMillis), DNSLookup: figure(p.DNSLookup, maxMillis),
		Connect: figure(p.Connect, maxMillis), ServerProcessing: figure(p.ServerProcessing, maxMillis)}
}

// withoutControl keeps escape sequences and changes of direction from a terminal that shows a report or /metrics.
// strings.Map also replaces invalid UTF-8.
func withoutControl(r rune) rune {
	if r != '\n' && unicode.In(r, unicode.Cc, unicode.Bidi_Control, unicode.Zl, unicode.Zp) { // both escape a line feed
		return unicode.ReplacementChar
	}
	return r
}

// maxMillis is the longest time believed: no probe outlives the longest report interval. The original
// agent sends 9223372036854 when a phase never ended.
const maxMillis = int(maxInterval / time.Millisecond)

func figure(v, most int) float64 {
	if v < 0 || v > most {
		return math.NaN()
	}
	return float64(v)
}

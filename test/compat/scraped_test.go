//go:build compat

package compat

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"regexp"
	"strings"
	"testing"
	"time"

	"netchecker/api"
	"netchecker/api/metrics"
	"netchecker/api/metrics/series"
	"netchecker/api/store"
	"netchecker/api/trust"
	"netchecker/mesh"
	"netchecker/mesh/agent"
	"netchecker/probe"
)

const scrapeInterval = 30 * time.Second

// moment is the state of a scraped mesh.
type moment struct {
	// stopped nodes neither report nor answer. A node without network reports that everything fails.
	stopped, withoutNetwork map[string]bool
	absences                map[string]mesh.Absence
	// hasBrokenPair breaks the paths from node2 to node3.
	hasBrokenPair bool
}

func (m moment) stateOf(from, to string) probe.State {
	isBroken := m.hasBrokenPair && from == "node2" && to == "node3"
	if isBroken || m.stopped[to] || m.withoutNetwork[to] || m.withoutNetwork[from] {
		return probe.Failing
	}
	return probe.OK
}

// scraped is a real server and the real collectors of agents, on a clock of its own.
type scraped struct {
	t      *testing.T
	now    time.Time
	roster *mesh.Roster
	matrix *mesh.Matrix
	codec  *mesh.Codec
	server *api.Server
	// hasOldAgents is set if agents ignore absences. pairNodes is the server's -pair-metrics-nodes.
	hasOldAgents bool
	pairNodes    int
	// hasEndpoints is set if node1 has an endpoint of DNS and one of the API server.
	hasEndpoints bool
	// samples has the value of each series by the number of the scrape.
	samples map[string]map[int]string
	scrapes int
}

const dnsEndpoint, apiEndpoint = "10.244.1.53:53", "10.0.1.1:6443"

func newScraped(t *testing.T, nodes int) *scraped {
	s := &scraped{t: t, now: time.Now(), matrix: mesh.NewMatrix(), codec: mesh.NewCodec(),
		samples: map[string]map[int]string{}}
	registry := mesh.NewRegistry(time.Hour, time.Minute)
	for node := 1; node <= nodes; node++ {
		for network := range mesh.Network(mesh.Networks) {
			registry.Alive(mesh.Agent{
				Name: fmt.Sprintf("agent-%s-%d", network, node), ProbePort: 8095, GossipPort: 8096, Boot: 1,
				Key:  mesh.Key{Node: fmt.Sprint("node", node), Network: network},
				IPv4: netip.AddrFrom4([4]byte{10, 0, byte(network), byte(node)}),
			}, s.now)
		}
	}
	s.roster = registry.Roster()
	s.matrix.SetRoster(s.roster, s.now)
	var err error
	s.server, err = api.New(api.Config{
		Store: store.NewMemory(), Matrix: s.matrix, Auth: trust.AuthNone, Log: quiet(),
		Now:    func() time.Time { return s.now },
		Roster: func() *mesh.Roster { return s.roster },
		DNSPods: func(netip.Addr) []mesh.DNSPod {
			return []mesh.DNSPod{{Node: "node1", Addr: netip.MustParseAddrPort(dnsEndpoint)}}
		},
	})
	check(t, err)
	return s
}

// run lets agents report and scrapes everything for a time.
func (s *scraped) run(length time.Duration, m moment) {
	for range length / scrapeInterval {
		s.now = s.now.Add(scrapeInterval)
		s.matrix.SetAbsences(mesh.Absences{Nodes: m.absences}, s.now)
		for _, a := range s.roster.Agents {
			if !m.stopped[a.Node] {
				s.runAgent(a.Agent, m)
			}
		}
		s.scrape("server", metrics.Handler(s.server, "", s.pairNodes))
		s.scrapes++
	}
}

func (s *scraped) runAgent(self mesh.Agent, m moment) {
	plan, err := agent.NewPlan(s.roster, self)
	check(s.t, err)
	if !s.hasOldAgents {
		plan.Accept(new(s.matrix.View(s.now).PackAbsent()))
	}
	row := mesh.NewRow(self, plan.Table)
	row.Sequence, row.Interval = uint64(s.scrapes+1), time.Second
	row.Services = []probe.Service{
		{Name: "dns-vip", Kind: probe.ServiceDNSUDP, Address: "10.96.0.10:53", State: m.stateOf(self.Node, "")},
	}
	if s.hasEndpoints {
		state := m.stateOf(self.Node, "node1")
		row.Services = append(row.Services,
			probe.Service{Name: "dns-endpoint", Kind: probe.ServiceDNSUDP, Address: dnsEndpoint, State: state},
			probe.Service{Name: "apiserver-endpoint", Kind: probe.ServiceTCP, Address: apiEndpoint, State: state})
	}
	snapshot := series.AgentSnapshot{Self: self.Key, Services: row.Services}
	for _, target := range plan.Targets {
		column := plan.ColumnOf(target)
		p := series.AgentPath{Destination: plan.Table.Dest(column).Key}
		for k := range p.Probes {
			p.Probes[k].State = m.stateOf(self.Node, p.Destination.Node)
		}
		row.Set(column, &p.Probes)
		snapshot.Paths = append(snapshot.Paths, p)
	}
	row.Seal()
	s.post(self.Name+"/row", s.codec.Encode(nil, row, true))
	s.post(self.Name, fmt.Appendf(nil, `{"report_interval": 30, "podname": %q, "nodename": %q, "network": %q,
		"network_probes": [{"URL": "http://server/api/v1/ping"}]}`, self.Name, self.Node, self.Network))
	snapshot.Excuse(plan.IsExcused)
	s.scrape(self.Name, series.NewAgent("", func(series.Detail) series.AgentSnapshot { return snapshot }).Handler(""))
}

func (s *scraped) post(path string, body []byte) {
	w := httptest.NewRecorder()
	s.server.Handler().ServeHTTP(w, httptest.NewRequest(http.MethodPost, "/api/v1/agents/"+path, bytes.NewReader(body)))
	if w.Code != http.StatusOK {
		s.t.Fatalf("%s: %d %s", path, w.Code, w.Body)
	}
}

var (
	sampleLine = regexp.MustCompile(`^((?:netchecker|ncagent)_\w+)(?:\{(.*)\})? (\S+)`)
	// unreadSeries are many, and no alert reads them.
	unreadSeries = regexp.MustCompile(`^netchecker_(agent_|gossip_|path_(loss|answers|state)|.*probe="[^u])`)
)

func (s *scraped) scrape(instance string, handler http.Handler) {
	w := httptest.NewRecorder()
	handler.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	for line := range strings.Lines(w.Body.String()) {
		if unreadSeries.MatchString(line) {
			continue
		}
		if m := sampleLine.FindStringSubmatch(line); m != nil {
			name := fmt.Sprintf("%s{instance=%q,%s}", m[1], instance, m[2])
			if s.samples[name] == nil {
				s.samples[name] = map[int]string{}
			}
			s.samples[name][s.scrapes] = m[3]
		}
	}
}

package series

import (
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"netchecker/mesh"
	"netchecker/probe"
)

// AgentPath is one of an agent's outgoing paths.
type AgentPath struct {
	Destination mesh.Key
	Family      mesh.Family
	Probes      [probe.Kinds]probe.Status
	Quality     probe.Quality
	IsAccepted  bool
}

// AgentSnapshot is what an agent knows of itself at one moment.
type AgentSnapshot struct {
	Self  mesh.Key
	Doubt probe.Doubt
	// Probes counts since the agent started.
	Probes probe.Stats
	// Requests counts what came to the probe port since the agent started.
	Requests RequestStats
	Paths    []AgentPath
	// SkipsPathSeries is set in a mesh that is too large for series of each path.
	SkipsPathSeries bool
	Services        []probe.Service
	Gossip          GossipStats
	Traffic         TrafficStats
	// Deliveries of rows and reports: direct to the server, through a peer, and not at all.
	Direct, Relayed, Undelivered uint64
	// Relay counts what peers asked this agent to relay: done, and refused or not delivered.
	RelayDone, RelayRefused uint64
	Throttle                Throttle
	// Evicted counts the HTTP connections that were reset to make room for others.
	Evicted uint64
}

// Excuse removes the results from and to agents with an expected absence: they are neither up nor down.
func (s *AgentSnapshot) Excuse(isExcused func(mesh.Key) bool) {
	if isExcused(s.Self) {
		s.Paths, s.Services = nil, nil
	}
	s.Paths = slices.DeleteFunc(s.Paths, func(p AgentPath) bool { return isExcused(p.Destination) })
}

// unreachableNodes counts the nodes to which a path fails that is not accepted.
func (s *AgentSnapshot) unreachableNodes() int {
	nodes := map[string]bool{}
	for i := range s.Paths {
		p := &s.Paths[i]
		state := p.Probes[probe.UDP].State
		if state == probe.Unknown { // the mesh may probe by TCP alone
			state = p.Probes[probe.TCP].State
		}
		if state == probe.Failing && !p.IsAccepted {
			nodes[p.Destination.Node] = true
		}
	}
	return len(nodes)
}

// Throttle is the sysctl that slows an agent down and the probes a second that it allows; the zero value for none.
type Throttle struct {
	Sysctl string
	Rate   int
}

// GossipStats is what an agent's gossip counts; see package gossip for the meaning.
type GossipStats struct {
	Proven, Expired, Foreign                                int
	Refused                                                 [mesh.Refusals]uint64
	Members, Unread, Health                                 int
	Joins, JoinsFailed, LookupsFailed, Conflicts, KeyErrors uint64
	ForeignMessages, Malformed                              uint64
	PacketsSent, PacketsReceived, BytesSent, BytesReceived  uint64
}

// RequestStats is what an agent's responder counts; see package echo for the meaning.
type RequestStats struct {
	Answered, Notices, Limited, Replayed, Strays, Bad, Dropped uint64
}

// Agent collects one agent's metrics. Any goroutine may use it.
type Agent struct {
	version  string
	snapshot func() AgentSnapshot
	rtt      *prometheus.HistogramVec
	// roundTrips repeats the count and the sum of rtt. Only some rule evaluators can read those of a native histogram.
	roundTrips [mesh.PathKinds][probe.Kinds]struct{ count, microseconds atomic.Uint64 }
}

// NewAgent returns the collector of what snapshot returns at each scrape.
func NewAgent(version string, snapshot func() AgentSnapshot) *Agent {
	rtt := prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name:                            "netchecker_agent_rtt_seconds",
		Help:                            "Round trips of this agent's probes, lost ones left out.",
		NativeHistogramBucketFactor:     1.1,
		NativeHistogramMaxBucketNumber:  160,
		NativeHistogramMinResetDuration: time.Hour,
	}, []string{"path", "probe"})
	return &Agent{version: version, snapshot: snapshot, rtt: rtt}
}

// Handler returns the handler of the agent's /metrics: its own series, the process's and Go's. It is called once.
// network is the name of a second host network, or "".
func (a *Agent) Handler(network string) http.Handler { return Handler(OnNetwork(network, a)) }

// ObserveRTT takes in the round trip of one probe that came back. It neither blocks nor allocates
// after the first of its kind.
func (a *Agent) ObserveRTT(path mesh.PathKind, kind probe.Kind, rtt time.Duration) {
	a.rtt.WithLabelValues(path.String(), kind.String()).Observe(rtt.Seconds())
	total := &a.roundTrips[path][kind]
	total.count.Add(1)
	total.microseconds.Add(uint64(max(rtt.Round(time.Microsecond).Microseconds(), 0)))
}

func (a *Agent) collectRTT(ch chan<- prometheus.Metric) {
	a.rtt.Collect(ch)
	for path := range mesh.PathKind(mesh.PathKinds) {
		for kind := range probe.Kind(probe.Kinds) {
			total := &a.roundTrips[path][kind]
			count, seconds := total.count.Load(), float64(total.microseconds.Load())/1e6
			if count == 0 {
				continue
			}
			Counter(ch, agentRoundTrips, count, path.String(), kind.String())
			ch <- prometheus.MustNewConstMetric(agentRoundTripTime, prometheus.CounterValue, seconds,
				path.String(), kind.String())
		}
	}
}

var (
	agentRoundTrips = prometheus.NewDesc("netchecker_agent_round_trips_total",
		"The count of netchecker_agent_rtt_seconds, also where that is scraped as a native histogram.",
		[]string{"path", "probe"}, nil)
	agentRoundTripTime = prometheus.NewDesc("netchecker_agent_round_trip_seconds_total",
		"The sum of netchecker_agent_rtt_seconds, also where that is scraped as a native histogram.",
		[]string{"path", "probe"}, nil)
	agentInfo = prometheus.NewDesc("netchecker_agent_info",
		"Always 1; the labels say whose series these are.", []string{"node", "network"}, nil)
	agentUnreachable = prometheus.NewDesc("netchecker_agent_unreachable_nodes",
		"Number of nodes to which a path of this agent fails, without accepted paths and expected absences. "+
			"Absent while the agent does not trust its measurements.", []string{"node", "network"}, nil)
	agentDoubt = prometheus.NewDesc("netchecker_agent_doubt",
		"1 for each reason why the agent does not trust its own measurements.", []string{"reason"}, nil)
	agentSent = prometheus.NewDesc("netchecker_agent_probes_sent_total",
		"Probes sent.", []string{"probe"}, nil)
	agentReceived = prometheus.NewDesc("netchecker_agent_probes_answered_total",
		"Probes answered in time by the right peer.", []string{"probe"}, nil)
	agentLost = prometheus.NewDesc("netchecker_agent_probes_lost_total",
		"Probes that failed.", []string{"probe"}, nil)
	agentOdd = prometheus.NewDesc("netchecker_agent_packets_odd_total",
		"Packets that count for no probe: late, not ours (bad), dropped in our own buffers, "+
			"not sent for lack of resources.", []string{"reason"}, nil)
	agentRequests = prometheus.NewDesc("netchecker_agent_requests_total",
		"Packets at the probe port: answered, told that their key is unknown (notice), over the rate limit (limited), "+
			"sent before (replayed), for another agent or of an earlier run of the sender (stray), "+
			"no probes or with a wrong tag (bad), dropped in full buffers.", []string{"result"}, nil)
	agentThrottle = prometheus.NewDesc("netchecker_agent_throttle_probes_per_second",
		"The rate to which the agent limits its regular probes because this sysctl is too small; absent if none is.",
		[]string{"sysctl"}, nil)
	agentLag = prometheus.NewDesc("netchecker_agent_lag_max_seconds",
		"The longest delay with which the probe engine ever woke up.", nil, nil)
	agentDeliveries = prometheus.NewDesc("netchecker_agent_deliveries_total",
		"Rows and reports by how they reached the server: direct, relayed, or failed.", []string{"way"}, nil)
	agentRelay = prometheus.NewDesc("netchecker_agent_relays_total",
		"Messages that peers asked this agent to relay.", []string{"result"}, nil)
	agentEvicted = prometheus.NewDesc("netchecker_agent_connections_evicted_total",
		"HTTP connections that the agent reset to make room for others, in a flood or an overload.", nil, nil)
	pathPercentile = prometheus.NewDesc("netchecker_path_rtt_percentile_seconds",
		"Round trips of the path's last 256 small UDP probes, by percentile.",
		[]string{"source", "destination", "path", "family", "percentile"}, nil)
	pathJitter = prometheus.NewDesc("netchecker_path_jitter_seconds",
		"Mean difference between one of these round trips and the next.",
		[]string{"source", "destination", "path", "family"}, nil)
	pathOdd = prometheus.NewDesc("netchecker_path_answers_odd_total",
		"Answers that came twice (duplicate), or after the answer to a later probe (reordered).",
		[]string{"source", "destination", "path", "family", "order"}, nil)
	gossipMembers = prometheus.NewDesc("netchecker_gossip_members",
		"Live members of the gossip, this one included.", nil, nil)
	gossipUnread = prometheus.NewDesc("netchecker_gossip_unread_members",
		"Live members whose data cannot be read.", nil, nil)
	gossipHealth = prometheus.NewDesc("netchecker_gossip_health_score",
		"The local health score of memberlist: 0 is healthy, higher is worse.", nil, nil)
	gossipPackets = prometheus.NewDesc("netchecker_gossip_packets_total",
		"UDP packets of the gossip.", []string{"direction"}, nil)
	gossipBytes = prometheus.NewDesc("netchecker_gossip_bytes_total",
		"Bytes in UDP packets of the gossip, headers not included.", []string{"direction"}, nil)
	gossipIdentities = prometheus.NewDesc("netchecker_gossip_identities",
		"Agents and servers of the roster that have proven who they are, and those that have not "+
			"since their certificate has expired or is by an unknown authority (foreign).", []string{"identity"}, nil)
	gossipRefused = prometheus.NewDesc("netchecker_gossip_refused_total",
		"Rejected gossip about members: the name is proven by another (unproven), "+
			"held by another key (key), of an earlier run (boot), in use at another address (moved), "+
			"too many unproven members (strangers), too many members (full), "+
			"it speaks another version (protocol), or is at loopback (address).", []string{"reason"}, nil)
	gossipEvents = prometheus.NewDesc("netchecker_gossip_events_total",
		"Joins tried and failed, look-ups of seeds that failed, address conflicts, keyrings not readable, "+
			"messages under none of our keys (foreign_message) and invalid ones (malformed_message).",
		[]string{"event"}, nil)
)

// Describe implements prometheus.Collector, and describes nothing: which series there are changes with the mesh.
func (a *Agent) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (a *Agent) Collect(ch chan<- prometheus.Metric) {
	s := a.snapshot()
	CollectBuild(ch, a.version)
	Gauge(ch, agentInfo, 1, s.Self.Node, s.Self.Network.String())
	a.collectRTT(ch)
	for k := range probe.Kind(probe.Kinds) {
		Counter(ch, agentSent, s.Probes.Sent[k], k.String())
		Counter(ch, agentReceived, s.Probes.Received[k], k.String())
		Counter(ch, agentLost, s.Probes.Lost[k], k.String())
	}
	Counter(ch, agentOdd, s.Probes.Late, "late")
	Counter(ch, agentOdd, s.Probes.Bad, "bad")
	Counter(ch, agentOdd, s.Probes.Dropped, "dropped")
	Counter(ch, agentOdd, s.Probes.Unsent, "unsent")
	r := &s.Requests
	Counter(ch, agentRequests, r.Answered, "answered")
	Counter(ch, agentRequests, r.Notices, "notice")
	Counter(ch, agentRequests, r.Limited, "limited")
	Counter(ch, agentRequests, r.Replayed, "replayed")
	Counter(ch, agentRequests, r.Strays, "stray")
	Counter(ch, agentRequests, r.Bad, "bad")
	Counter(ch, agentRequests, r.Dropped, "dropped")
	Counter(ch, agentEvicted, s.Evicted)
	if s.Throttle.Rate > 0 {
		Gauge(ch, agentThrottle, float64(s.Throttle.Rate), s.Throttle.Sysctl)
	}
	Gauge(ch, agentLag, s.Probes.MaxLag.Seconds())
	for _, d := range [...]probe.Doubt{probe.DoubtLoopback, probe.DoubtLag, probe.DoubtDrops} {
		Gauge(ch, agentDoubt, Truth(s.Doubt&d != 0), d.String())
	}
	if s.Doubt == 0 {
		Gauge(ch, agentUnreachable, float64(s.unreachableNodes()), s.Self.Node, s.Self.Network.String())
	}
	if s.SkipsPathSeries {
		s.Paths = nil
	}
	for i := range s.Paths {
		p := &s.Paths[i]
		kind := mesh.KindOf(s.Self.Network, p.Destination.Network)
		CollectPath(Channel(ch), s.Self.Node, p.Destination.Node, kind, p.Family, &p.Probes)
		labels := []string{s.Self.Node, p.Destination.Node, kind.String(), p.Family.String()}
		CollectPathProbes(Channel(ch), mesh.ProbeTotal{Sent: p.Quality.Sent, Lost: p.Quality.Lost}, labels...)
		CollectPathAccepted(Channel(ch), p.IsAccepted, labels...)
		collectQuality(ch, &p.Quality, labels...)
	}
	self := mesh.AgentView{Member: mesh.Member{Agent: mesh.Agent{Key: s.Self}}, Services: s.Services}
	CollectServices(Channel(ch), &self, nil)
	Counter(ch, agentDeliveries, s.Direct, "direct")
	Counter(ch, agentDeliveries, s.Relayed, "relayed")
	Counter(ch, agentDeliveries, s.Undelivered, "failed")
	Counter(ch, agentRelay, s.RelayDone, "done")
	Counter(ch, agentRelay, s.RelayRefused, "refused")
	collectGossip(ch, &s.Gossip)
	collectTraffic(ch, &s.Probes, &s.Traffic)
}

// collectQuality makes the series that only agents have: rows do not tell the server.
func collectQuality(ch chan<- prometheus.Metric, q *probe.Quality, path ...string) {
	if q.Median > 0 {
		Gauge(ch, pathPercentile, q.Median.Seconds(), append(path, "50")...)
		Gauge(ch, pathPercentile, q.P99.Seconds(), append(path, "99")...)
		Gauge(ch, pathJitter, q.Jitter.Seconds(), path...)
	}
	Counter(ch, pathOdd, q.Duplicates, append(path, "duplicate")...)
	Counter(ch, pathOdd, q.Reordered, append(path, "reordered")...)
}

func collectGossip(ch chan<- prometheus.Metric, g *GossipStats) {
	Gauge(ch, gossipMembers, float64(g.Members))
	Gauge(ch, gossipUnread, float64(g.Unread))
	Gauge(ch, gossipHealth, float64(g.Health))
	Gauge(ch, gossipIdentities, float64(g.Proven), "proven")
	Gauge(ch, gossipIdentities, float64(g.Expired), "expired")
	Gauge(ch, gossipIdentities, float64(g.Foreign), "foreign")
	for why := mesh.Admitted + 1; why < mesh.Refusals; why++ {
		Counter(ch, gossipRefused, g.Refused[why], why.String())
	}
	Counter(ch, gossipPackets, g.PacketsSent, "sent")
	Counter(ch, gossipPackets, g.PacketsReceived, "received")
	Counter(ch, gossipBytes, g.BytesSent, "sent")
	Counter(ch, gossipBytes, g.BytesReceived, "received")
	Counter(ch, gossipEvents, g.Joins, "join")
	Counter(ch, gossipEvents, g.JoinsFailed, "join_failed")
	Counter(ch, gossipEvents, g.LookupsFailed, "lookup_failed")
	Counter(ch, gossipEvents, g.Conflicts, "conflict")
	Counter(ch, gossipEvents, g.KeyErrors, "key_error")
	Counter(ch, gossipEvents, g.ForeignMessages, "foreign_message")
	Counter(ch, gossipEvents, g.Malformed, "malformed_message")
}

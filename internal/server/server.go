// Package server wires one server together: the HTTP API, the matrix, the store and the gossip
// that tells it which agents should exist. It starts every long-lived goroutine, waits for all of
// them, and reads no flag, environment or signal.
//
// Server.live lists the goroutines. To stop, it ends all loops at once, and the history records a last view. Meanwhile
// the server leaves the gossip and then shuts down HTTP, within 5 s in all. When all goroutines have ended, it closes
// gossip, history and store, in this order.
package server

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"

	"netchecker/api/guard"
	"netchecker/api/original"
	"netchecker/api/wire"
	"netchecker/internal/server/checkpoint"
	"netchecker/internal/server/frontend"
	"netchecker/internal/server/history"
	"netchecker/internal/server/history/minutes"
	"netchecker/internal/server/metrics"
	"netchecker/internal/server/notify"
	"netchecker/internal/server/store"
	"netchecker/internal/server/trust"
	"netchecker/mesh"
	"netchecker/mesh/coverage"
	"netchecker/mesh/gossip"
	"netchecker/mesh/kube"
	"netchecker/mesh/lifecycle"
	"netchecker/mesh/matrix"
	"netchecker/probe/service"
)

// Config says what a server serves and where.
type Config struct {
	// Endpoint is the host:port to serve on.
	Endpoint string
	// Node and Pod are the names of the server's node and pod.
	Node, Pod string
	// IPv4 and IPv6 are the addresses that gossip advertises; without any there is no gossip.
	IPv4, IPv6 netip.Addr
	// GossipPort is the gossip's port, UDP and TCP; 0 runs without gossip.
	GossipPort uint16
	// SpareGossipPort replaces GossipPort if that is in use; 0 for none.
	SpareGossipPort uint16
	// BindAdvertised makes gossip listen on the advertised address alone.
	BindAdvertised bool
	// ClosedGossip encrypts gossip with a key that no other process has. The roster then comes from the agents' rows.
	ClosedGossip bool
	// Join lists the seeds of the gossip.
	Join []string
	// GossipKeyFile holds the gossip keyring; "" for none.
	GossipKeyFile string
	// Kube is the way to the API server; nil without Kubernetes.
	Kube *kube.Access
	// ReadPodsIn are namespaces whose pods diagnosis may look at: whether those that the network depends on are ready.
	ReadPodsIn []string
	// DNS says where the cluster's DNS Service is; the server fills in Resolver.
	DNS kube.DNS
	// IgnoredGaps are the coverage gaps that are intended.
	IgnoredGaps coverage.Ignored
	// Installer decides how notes name a setting.
	Installer coverage.Installer
	// NodeLimits bound the expected absences of nodes.
	NodeLimits lifecycle.Limits
	// NodeTaints are further taints that mark a node as starting or leaving.
	NodeTaints kube.ExtraTaints
	// Accepted lists the findings that are intended or known.
	Accepted AcceptedSource
	// NodeConditions writes the condition NetcheckerNetworkReady of nodes, which needs Kube and Diagnose. It is False
	// on NodeConditionsMax percent of them at most.
	NodeConditions    bool
	NodeConditionsMax int
	// ToleratedLoss is the share of packets that may be lost in each direction; 0 for probe.DefaultToleratedLoss.
	ToleratedLoss float64
	// ToleratedZones has the shares that replace it in single zones.
	ToleratedZones map[string]float64
	// DataDir keeps the reports over a restart; "" keeps them in memory only.
	DataDir string
	// LazyReports answers a report before it is on disk, which has it within two seconds.
	LazyReports bool
	// Etcd keeps the reports in etcd, where it has Endpoints; its TTL is ReportTTL.
	Etcd store.EtcdConfig
	// ReportObjects keeps the reports as objects of Kubernetes, which Kube must lead to.
	ReportObjects bool
	// HistorySize bounds the history in bytes, 0 keeps none; HistoryAge is how long it is kept.
	HistorySize int64
	HistoryAge  time.Duration
	// Secret authenticates reports and rows; empty for none.
	Secret []byte
	// MasterFile holds the master secrets, in place of Secret, where agents enrol with the tokens of
	// their pods; "" where they do not. It needs GossipKeyFile and Reviewer too.
	MasterFile string
	// Reviewer is asked about tokens.
	Reviewer trust.Reviewer
	// AgentAccounts are the service accounts of agents, as NAMESPACE/NAME.
	AgentAccounts []string
	// WebConfig is the file that makes it HTTPS, with a password or both; "" for plain HTTP to everybody.
	WebConfig string
	// PasswordFile holds the password for evidence and throughput tests; "" generates one in DataDir.
	PasswordFile string
	// IsPlainHost is set outside a pod.
	IsPlainHost bool
	// WebHosts are names under which browsers may open the page without TLS or users in WebConfig, besides those of
	// nodes. One that begins with a dot stands for all below it.
	WebHosts []string
	// IdleTimeout and MaxHeaderSize, in bytes, limit HTTP connections; 0 is the default.
	IdleTimeout   time.Duration
	MaxHeaderSize int64
	// AllowUnsigned takes reports of old agents, which carry no signature.
	AllowUnsigned bool
	// ListedPodsOnly and ReportsOnly restrict a server without keys: to the agents that Kube lists, and to reports.
	ListedPodsOnly, ReportsOnly bool
	// ReportTTL is how long an agent nobody expects is remembered after its last report.
	ReportTTL time.Duration
	// ExpiresHosts forgets a dead host after ReportTTL, or after a day if gossip knows it and that is longer. Otherwise
	// a server without Kubernetes expects it until it is retired.
	ExpiresHosts bool
	// Services are handed to the agents to probe.
	Services []service.Target
	// Outside are names of service.Outside for what the agents probe besides: what nodes need from others.
	Outside []string
	// DisabledChecks are those of the checks that imitate applications which do not run.
	DisabledChecks []mesh.CheckGroup
	// UpstreamZone, if set, is the DNS zone below which agents check external names.
	UpstreamZone string
	// NodePort selects the port that host agents check on every node.
	NodePort NodePort
	// NetworkName is set if the mesh probes a second host network, with host agents only.
	NetworkName string
	// Diagnose runs the diagnosis of the matrix.
	Diagnose bool
	// Checkpoint keeps open findings in the store, so that they outlive the server.
	Checkpoint bool
	// Notify says who is told of findings, and of metrics if it has a Collector; the server fills in Open, Log and
	// Resource.
	Notify notify.Config
	// PairMetricsNodes is up to how many nodes every path has its own series.
	PairMetricsNodes int
	// ProfilePort serves Go's profiles on loopback; 0 serves none.
	ProfilePort uint16
	Version     string
	Log         *slog.Logger
	// LogErr returns an error while the log hangs, and InspectFile the damage of a file in DataDir. Both may be nil.
	LogErr      func() error
	InspectFile func(ctx context.Context, path string) (store.Damage, error)
	// Expected lists the agents' pods where Kubernetes does not; nil derives them from gossip and the reports.
	Expected original.Expecter
	// Matrix lets a caller without Kubernetes set absences; nil for a new one.
	Matrix *matrix.Matrix
	// Listening, when set, is told where the server listens.
	Listening func(net.Addr)
}

// Default holds the values of flags that are not given.
var Default = Config{
	Endpoint:          "0.0.0.0:8081",
	GossipPort:        gossip.DefaultPort,
	IdleTimeout:       guard.DefaultIdleTimeout,
	MaxHeaderSize:     guard.DefaultMaxHeaderBytes,
	ReportTTL:         time.Hour,
	HistorySize:       256 << 20,
	HistoryAge:        24 * time.Hour,
	PairMetricsNodes:  30,
	Diagnose:          true,
	Checkpoint:        true,
	NodeConditionsMax: 10,
}

// shutdownGrace is what requests under way get to end.
const shutdownGrace = 5 * time.Second

// Server is one running server.
type Server struct {
	cfg      Config
	log      *slog.Logger
	matrix   *matrix.Matrix
	frontend *frontend.Frontend
	gossip   *gossip.Gossip
	trust    *credentials
	access   *access
	kube     *kubernetes
	tls      bool // it speaks HTTPS
	peers    guard.Peers
	guard    *guard.Guard
	// identity is what the server proves in gossip.
	identity *identity
	vouched  vouchedRoster
	hosts    hosts

	accepted  *acceptedList
	diagnosis diagnosis
	keeper    *checkpoint.Keeper // nil without a checkpoint
	election  election           // nil without one
	canaries  canaries
	coverage  atomic.Pointer[coverage.Report]
	nodePort  atomic.Pointer[nodePortCheck]
	readiness readiness
	receivers []*notify.Receiver
	registry  *prometheus.Registry // what /metrics serves
	history   *history.History     // nil without
	minutes   *minutes.Store       // nil without a history
	trips     matrix.Trips
}

func newServer(cfg Config) (*Server, error) {
	if err := cfg.confine(); err != nil {
		return nil, err
	}
	accepted, err := openAcceptedList(&cfg)
	if err != nil {
		return nil, err
	}
	s := &Server{cfg: cfg, log: cfg.Log, matrix: cmp.Or(cfg.Matrix, matrix.New()), accepted: accepted}
	s.publishReloadNote()
	s.matrix.KeepPathTotals(metrics.CountedNodes(cfg.PairMetricsNodes))
	s.diagnosis.s = s
	s.hosts.changed = make(chan struct{}, 1)
	s.guard = guard.ForPeers(&s.peers)
	s.guard.SetLimits(cfg.IdleTimeout, int(cfg.MaxHeaderSize))
	s.coverage.Store(&coverage.Report{State: coverage.Pending, Gaps: []coverage.Gap{}})
	return s, nil
}

// Run is the life of a server: it returns nil when ctx has ended and all is closed, or the error
// that keeps it from starting.
func Run(ctx context.Context, cfg Config) error {
	cfg.Log = cmp.Or(cfg.Log, slog.New(slog.DiscardHandler))
	s, err := newServer(cfg)
	if err != nil {
		return err
	}
	if err := s.useKube(); err != nil {
		return err
	}
	if err := s.prepareDataDir(ctx); err != nil {
		return err
	}
	if err := s.readCredentials(); err != nil {
		return err
	}
	if err := s.openReceivers(); err != nil {
		return err
	}
	kept, closeStore, err := s.openStore(ctx)
	if err != nil {
		return err
	}
	defer closeStore()
	s.openCheckpoint(kept)
	closeHistory, err := s.openHistory()
	if err != nil {
		return err
	}
	defer closeHistory()
	if err := s.startGossip(); err != nil {
		return err
	}
	if s.gossip != nil {
		defer s.gossip.Close()
	}
	if err := s.openFrontend(kept); err != nil {
		return err
	}
	listener, err := net.Listen("tcp", cfg.Endpoint)
	if err != nil {
		return fmt.Errorf("-endpoint: %w", err)
	}
	if cfg.Listening != nil {
		cfg.Listening(listener.Addr())
	}
	s.log.Info("server started", "endpoint", listener.Addr().String(), "version", cfg.Version,
		"data", cfg.DataDir, "gossip", s.gossip != nil)
	return s.live(ctx, listener)
}

// readCredentials reads the keys of agents and gossip, the web configuration and the password.
func (s *Server) readCredentials() (err error) {
	if s.trust, err = newTrust(&s.cfg); err != nil {
		return err
	}
	if s.identity, err = newIdentity(&s.cfg); err != nil {
		return err
	}
	if err := checkWeb(s.cfg.WebConfig, s.log); err != nil {
		return err
	}
	s.tls = hasTLS(s.cfg.WebConfig)
	s.access, err = newAccess(&s.cfg, s.tls)
	return err
}

func (s *Server) live(ctx context.Context, listener net.Listener) error {
	s.diagnosis.reset()
	s.restoreHosts(ctx)
	if s.keeper != nil {
		s.keeper.Start(ctx) // requests wait meanwhile, so that no answer lacks the restored findings
	}
	s.readiness.begin(time.Now())
	front := s.guard.Server(s.named(s.frontend.API.Handler()))
	front.RegisterOnShutdown(s.frontend.API.EndStreams)
	front.ErrorLog = slog.NewLogLogger(s.log.Handler(), slog.LevelDebug)
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return s.serve(front, listener) })
	g.Go(func() error {
		<-ctx.Done()
		fresh, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdownGrace)
		defer cancel()
		if s.gossip != nil { // agents stop posting here when they hear it
			if err := s.gossip.Leave(fresh); err != nil {
				s.log.Warn("cannot leave the gossip", "error", err)
			}
		}
		if err := front.Shutdown(fresh); err != nil {
			return front.Close()
		}
		return nil
	})
	g.Go(func() error { return s.followRoster(ctx) })
	g.Go(func() error { return s.followReporters(ctx) })
	g.Go(func() error { return s.followHosts(ctx) })
	g.Go(func() error { return s.kube.follow(ctx, s) })
	g.Go(func() error { return s.followChecks(ctx) })
	g.Go(func() error { return s.sweep(ctx) })
	g.Go(func() error { return s.followCoverage(ctx, s.frontend.Views.View) })
	g.Go(func() error { return s.followTrips(ctx, s.frontend.Views.View) })
	g.Go(func() error { return s.trust.follow(ctx, s) })
	g.Go(func() error { return s.trust.followMasters(ctx, s) })
	g.Go(func() error { return s.followIdentity(ctx) })
	g.Go(func() error { return s.access.follow(ctx) })
	g.Go(func() error { return s.followAccepted(ctx) })
	if s.history != nil {
		g.Go(func() error { return s.record(ctx, s.frontend.Views.View) })
		g.Go(func() error { return s.recordMinutes(ctx, s.frontend.Views.View) })
	}
	g.Go(func() error { return s.followIncidents(ctx) })
	if s.cfg.Notify.Collector != nil {
		g.Go(func() error { return s.pushMetrics(ctx) })
	}
	if s.cfg.NodeConditions {
		g.Go(func() error { return s.followConditions(ctx) })
	}
	if s.cfg.ProfilePort != 0 {
		g.Go(func() error { return s.serveProfiles(ctx) })
	}
	return g.Wait()
}

// sweepEvery is how often what vanished agents left behind is removed.
const sweepEvery = 10 * time.Second

func (s *Server) sweep(ctx context.Context) error {
	return every(ctx, sweepEvery, func() {
		if err := s.frontend.Reports.Sweep(ctx); err != nil {
			s.log.Debug("sweep", "error", err)
		}
		if s.gossip != nil || !s.cfg.keepsHosts() { // without a roster, its row is all that shows a dead host
			s.matrix.Forget(time.Now().Add(-s.cfg.ReportTTL))
		}
	})
}

// followTrips remembers round trips until ctx ends.
func (s *Server) followTrips(ctx context.Context, view func() *matrix.View) error {
	return every(ctx, matrix.TripsEvery, func() { s.trips.Take(view()) })
}

// every calls do once per interval until ctx ends, and returns nil then.
func every(ctx context.Context, interval time.Duration, do func()) error {
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
			do()
		}
	}
}

// longestRest bounds what a round makes the next one wait. A round that took minutes had no core to itself,
// or the process stood still.
const longestRest = 30 * time.Second

// rest is how long a loop waits after a round that began at a moment: at least its interval, and so many
// times what the round took.
func rest(interval time.Duration, share int, began time.Time) time.Duration {
	return min(max(interval, time.Duration(share)*time.Since(began)), longestRest)
}

// namedServices are those that the configuration names, as the answer to a row carries them. The host:port of the
// cluster's DNS is "" while it is not known.
func (s *Server) namedServices(resolver string) (out []wire.ServiceTarget) {
	services := slices.Clone(s.cfg.Services)
	for _, name := range s.cfg.Outside {
		if t, ok := service.Outside(name, resolver); ok {
			services = append(services, t)
		}
	}
	for _, t := range services {
		if !isNamed(out, t.Name) {
			out = append(out, wire.ServiceTarget{Name: t.Name, Kind: t.Kind, Address: t.Address, Query: t.Query})
		}
	}
	return out
}

func isNamed(services []wire.ServiceTarget, name string) bool {
	return slices.ContainsFunc(services, func(t wire.ServiceTarget) bool { return t.Name == name })
}

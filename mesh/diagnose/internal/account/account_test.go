package account_test

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/mesh/coverage"
	"netchecker/mesh/diagnose/internal/account"
	"netchecker/mesh/diagnose/internal/debounce"
	"netchecker/mesh/diagnose/internal/standing"
	"netchecker/mesh/diagnose/internal/worked"
	"netchecker/mesh/matrix"
	"netchecker/mesh/roster"
	"netchecker/probe"
)

type probes = [probe.Kinds]probe.Status

// cluster gives an account one round each second. Nothing diagnoses its failures.
type cluster struct {
	t        *testing.T
	now      time.Time
	registry *roster.Registry
	matrix   *matrix.Matrix
	sequence uint64
	// head and path, which may be nil, change what an agent reports. An agent for which isSilent holds sends no row.
	head     func(*mesh.Row)
	path     func(from, to mesh.Key, p *probes)
	isSilent func(mesh.Key) bool
	// in has the fields of the input that a test sets.
	in        account.Input
	standings standing.History
	account   account.Account
	left      []account.Leftover
}

var suspect = mesh.Key{Node: "node2", Network: mesh.Pod}

func newCluster(t *testing.T, nodes int) *cluster {
	c := &cluster{
		t: t, now: time.Unix(1_790_000_000, 0), registry: roster.NewRegistry(time.Hour, time.Hour),
		matrix: matrix.New(),
	}
	c.in.Worked = &worked.Record{}
	c.in.Naming = func(*account.Failure) account.Naming { return account.Unnamed }
	for n := 1; n <= nodes; n++ {
		for network := range mesh.Network(mesh.Networks) {
			c.start(n, network, 1)
		}
	}
	return c
}

func (c *cluster) start(node int, network mesh.Network, boot uint64) {
	c.registry.Alive(mesh.Agent{
		Name: fmt.Sprintf("agent-%s-%d", network, node),
		Key:  mesh.Key{Node: fmt.Sprint("node", node), Network: network},
		IPv4: netip.AddrFrom4([4]byte{10, byte(network), byte(node), 2}), ProbePort: 8095, MTU: 1450, Boot: boot,
	}, c.now)
	c.matrix.SetRoster(c.registry.Roster(), c.now)
}

func (c *cluster) report(source mesh.Agent) {
	u := &mesh.Update{Head: mesh.Row{Source: source, Interval: time.Second, Turn: time.Second, Sequence: c.sequence}}
	if c.head != nil {
		c.head(&u.Head)
	}
	for _, to := range c.registry.Roster().Agents {
		if to.Key == source.Key {
			continue
		}
		var p probes
		for k := range p {
			p[k] = probe.Status{State: probe.OK, RTT: time.Millisecond, MaxBytes: 1450, Age: time.Hour}
		}
		if c.path != nil {
			c.path(source.Key, to.Key, &p)
		}
		id := mesh.DestID{Agent: to.ID()}
		u.Changes = append(u.Changes, mesh.Change{Dest: id, Cell: mesh.PackCell(&p)})
		if detail, isNeeded := mesh.PackDetail(0, &p); isNeeded {
			u.Details = append(u.Details, mesh.DestDetail{ID: id, Detail: detail})
		}
	}
	if _, err := c.matrix.Apply(u, "", c.now); err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) round() {
	c.now = c.now.Add(time.Second)
	c.sequence++
	for _, m := range c.registry.Roster().Agents {
		if c.isSilent == nil || !c.isSilent(m.Key) {
			c.report(m.Agent)
		}
	}
	in := c.in
	in.View, in.Now = c.matrix.View(c.now), c.now
	facts := func(string) standing.Facts { return standing.Facts{} }
	in.Standings = c.standings.Assess(standing.Input{View: in.View, Now: c.now, Facts: facts})
	in.Worked.Learn(in.View, in.Standings, 0, c.now)
	c.left = c.account.Round(in)
}

const never = time.Duration(-1)

// run returns when something was first left over, which changes the verdict, and when that first needed a finding.
func (c *cluster) run(d time.Duration) (notOK, overdue time.Duration) {
	notOK, overdue = never, never
	for passed := time.Second; passed <= d; passed += time.Second {
		c.round()
		for _, l := range c.left {
			if notOK == never {
				notOK = passed
			}
			if l.IsOverdue && overdue == never {
				overdue = passed
			}
		}
	}
	return notOK, overdue
}

// want runs for six minutes, and checks that each of these times is within its limit, or never comes.
func (c *cluster) want(notOK, overdue time.Duration) {
	c.t.Helper()
	isWithin := func(got, limit time.Duration) bool { return (got == never) == (limit == never) && got <= limit }
	if gotNotOK, gotOverdue := c.run(6 * time.Minute); !isWithin(gotNotOK, notOK) || !isWithin(gotOverdue, overdue) {
		c.t.Errorf("not ok after %v and overdue after %v, want %v and %v: %+v",
			gotNotOK, gotOverdue, notOK, overdue, c.left)
	}
}

// restartServer passes what a checkpoint holds to a new account.
func (c *cluster) restartServer() {
	var saved struct {
		Episodes []account.Episode
		Checks   worked.Checks
		Services worked.Services
	}
	saved.Episodes = c.account.Save()
	saved.Checks, saved.Services = c.in.Worked.Save()
	data, err := json.Marshal(saved)
	if err != nil {
		c.t.Fatal(err)
	}
	saved.Episodes, saved.Checks, saved.Services = nil, worked.Checks{}, worked.Services{}
	if err := json.Unmarshal(data, &saved); err != nil {
		c.t.Fatal(err)
	}
	c.account, c.standings, c.in.Worked = account.Account{}, standing.History{}, &worked.Record{}
	c.account.Restore(saved.Episodes, c.now)
	c.in.Worked.Restore(saved.Checks, saved.Services, c.now)
}

// loses makes some probes to the suspect fail for a time in each period; all the time if the two are equal.
func (c *cluster) loses(on, period time.Duration, code probe.Code, kinds ...probe.Kind) {
	began := c.now
	c.path = func(_, to mesh.Key, p *probes) {
		age := c.now.Sub(began)
		if on < period {
			age %= period
		}
		if to != suspect || on < period && age >= on {
			return
		}
		for _, k := range kinds {
			p[k] = probe.Status{State: probe.Failing, Code: probe.CodeTimeout, Age: age, Loss: probe.LossOf(1, 1)}
			if k == probe.TCP {
				p[k].Code = code
			}
		}
	}
}

// asks gives the suspect some results. Those that fail have done so since the call.
func (c *cluster) asks(doubt probe.Doubt, results ...probe.Service) {
	began := c.now
	c.head = func(row *mesh.Row) {
		if row.Source.Key != suspect {
			return
		}
		row.Doubt = doubt
		for _, s := range results {
			s.Age = c.now.Sub(began)
			if isCheck(s.Name) {
				row.Checks = append(row.Checks, s)
			} else {
				row.Services = append(row.Services, s)
			}
		}
	}
}

func isCheck(name string) bool { return slices.Contains(probe.CheckNames(), name) }

func working(s probe.Service) probe.Service {
	s.State = probe.OK
	return s
}

func failing(s probe.Service) probe.Service {
	s.State, s.Code = probe.Failing, probe.CodeTimeout
	return s
}

func lossy(s probe.Service) probe.Service {
	s.State, s.Code, s.Loss = probe.Degraded, probe.CodeLoss, probe.LossOf(1, 2)
	return s
}

var (
	dnsService  = probe.Service{Name: "dns-vip-udp", Kind: probe.ServiceDNSUDP, Address: "10.96.0.10:53"}
	dnsEndpoint = probe.Service{Name: "dns-endpoint-udp", Kind: probe.ServiceDNSUDP, Address: "10.0.3.53:53"}
	allKinds    = []probe.Kind{probe.UDP, probe.MTU, probe.TCP, probe.ICMP}
	notPings    = []probe.Kind{probe.UDP, probe.MTU, probe.TCP}
)

const (
	always = time.Minute
	// A failure that nothing excuses changes the verdict within soon, and needs a finding within alert.
	soon, alert = 35 * time.Second, 125 * time.Second
)

func TestAccount_AddsUpFailuresOfPaths(t *testing.T) {
	for name, tt := range map[string]struct {
		on, period, notOK, overdue time.Duration
	}{
		"lasting":            {always, always, soon, alert},
		"10 s each minute":   {10 * time.Second, time.Minute, 65 * time.Second, 3 * time.Minute},
		"once, for 25 s":     {25 * time.Second, time.Hour, never, never},
		"for single moments": {2 * time.Second, 2 * time.Minute, never, never},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 3)
			c.loses(tt.on, tt.period, probe.CodeTimeout, allKinds...)
			c.want(tt.notOK, tt.overdue)
		})
	}
}

func TestAccount_AFindingKeepsNoFailureFromTheVerdict(t *testing.T) {
	c := newCluster(t, 3)
	c.in.Naming = func(*account.Failure) account.Naming { return account.Named }
	c.loses(always, always, probe.CodeTimeout, allKinds...)
	c.want(soon, never)
}

func TestAccount_AFindingThatNeverLastsDelaysTheAlertOnce(t *testing.T) {
	c := newCluster(t, 3)
	c.in.Naming = func(*account.Failure) account.Naming { return account.NewlyNamed }
	c.loses(always, always, probe.CodeTimeout, allKinds...)
	c.want(soon, alert+account.FindingLasts)
}

func TestAccount_ASeriesOfFindingsThatNeverLastDelaysTheAlertOnce(t *testing.T) {
	c := newCluster(t, 3)
	c.in.Naming = func(*account.Failure) account.Naming { return account.NewlyNamed }
	const pause = 15 * time.Second // nothing is overdue during one
	c.loses(pause, 2*pause, probe.CodeTimeout, allKinds...)
	c.want(soon, alert+account.FindingLasts+debounce.LongestPause+pause)
}

func TestAccount_ARestartOfTheServerRenewsNoWait(t *testing.T) {
	c := newCluster(t, 3)
	c.loses(always, always, probe.CodeTimeout, allKinds...)
	for range 4 {
		c.run(25 * time.Second)
		c.restartServer()
	}
	c.want(time.Second, soon)
}

func TestAccount_ExcusesOnlyWhatAStallImitates(t *testing.T) {
	const stall, outage, period = 4 * time.Second, 20 * time.Second, 30 * time.Second
	const late = 4 * time.Minute
	for name, tt := range map[string]struct {
		on, period time.Duration
		tcp        probe.Code
		kinds      []probe.Kind
		overdue    time.Duration
	}{
		"stalls":                {stall, 2 * stall, probe.CodeHung, notPings, never},
		"hardly ever runs":      {always, always, probe.CodeHung, notPings, never},
		"large packets":         {always, always, 0, []probe.Kind{probe.MTU}, late},
		"UDP":                   {always, always, 0, []probe.Kind{probe.UDP, probe.MTU}, late},
		"closed ports":          {always, always, probe.CodeTimeout, notPings, late},
		"outages without pings": {outage, period, probe.CodeTimeout, notPings, late},
		"short outages":         {stall, 2 * stall, probe.CodeTimeout, allKinds, late},
		"short refusals":        {stall, 2 * stall, probe.CodeRefused, []probe.Kind{probe.TCP}, late},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 3)
			c.asks(probe.DoubtLag)
			c.loses(tt.on, tt.period, tt.tcp, tt.kinds...)
			c.want(time.Minute, tt.overdue)
		})
	}
}

func TestAccount_BriefLagsExcuseNothingForLong(t *testing.T) {
	c := newCluster(t, 3)
	c.head = func(row *mesh.Row) { row.Doubt, row.LagsBriefly = probe.DoubtLag, true }
	c.loses(4*time.Second, 8*time.Second, probe.CodeHung, notPings...)
	c.want(time.Minute, 2*matrix.DoubtLimit+alert+5*time.Second)
}

func TestAccount_AFailedSelfCheckExcusesRequestsForAMinute(t *testing.T) {
	for _, doubt := range []probe.Doubt{probe.DoubtLag, probe.DoubtDrops, probe.DoubtLoopback} {
		t.Run(doubt.String(), func(t *testing.T) {
			c := newCluster(t, 3)
			c.asks(doubt, lossy(dnsService))
			c.want(soon, matrix.DoubtLimit+alert)
		})
	}
}

func TestAccount_AnAgentThatKeepsRestartingHidesNothing(t *testing.T) {
	c := newCluster(t, 3)
	c.loses(always, always, probe.CodeTimeout, allKinds...)
	c.round()
	for boot := range uint64(30) {
		c.start(2, mesh.Pod, 2+boot)
		c.run(5 * time.Second)
	}
	if len(c.left) == 0 || !c.left[0].IsOverdue {
		t.Errorf("left over: %+v", c.left)
	}
}

func TestAccount_CountsMissingResults(t *testing.T) {
	t.Run("no report", func(t *testing.T) {
		c := newCluster(t, 3)
		c.round()
		c.isSilent = func(k mesh.Key) bool { return k == suspect }
		c.want(45*time.Second, 135*time.Second)
	})
	t.Run("no probe of a path", func(t *testing.T) {
		c := newCluster(t, 3)
		c.path = func(from, to mesh.Key, p *probes) {
			if from == suspect && to.Node == "node3" {
				*p = probes{}
			}
		}
		c.want(time.Minute+soon, time.Minute+alert)
	})
}

func TestAccount_AnAbsenceExcusesOnlyWhileItLasts(t *testing.T) {
	c := newCluster(t, 3)
	absent := map[string]mesh.Absence{suspect.Node: {Phase: mesh.PhaseMaintenance}}
	c.matrix.SetAbsences(mesh.Absences{Nodes: absent}, c.now)
	c.loses(always, always, probe.CodeTimeout, allKinds...)
	c.want(never, never)
	c.matrix.SetAbsences(mesh.Absences{}, c.now)
	c.asks(0, lossy(dnsService))
	c.want(soon, alert)
	if len(c.left) != 2 || !c.left[1].IsOverdue {
		t.Errorf("want the paths and DNS: %+v", c.left)
	}
}

func TestAccount_WhatHasWorkedOutlastsRestarts(t *testing.T) {
	nodePort := probe.Service{Name: probe.NodePortNext, Kind: probe.ServiceTCP, Address: "10.1.3.2:31081"}
	resolver := probe.Service{Name: coverage.SoleResolver, Kind: probe.ServiceDNSUDP, Address: "10.96.0.10:53"}
	for name, tt := range map[string]struct {
		target probe.Service
		beside []probe.Service
	}{
		"NodePort": {target: nodePort}, "resolver": {target: resolver},
		"endpoint": {dnsEndpoint, []probe.Service{working(dnsService)}},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 3)
			c.asks(0, append(tt.beside, failing(tt.target))...)
			c.want(never, never)
			c.asks(0, append(tt.beside, working(tt.target))...)
			c.run(2 * time.Second)
			c.start(2, mesh.Pod, 2)
			c.restartServer()
			c.asks(0, append(tt.beside, failing(tt.target))...)
			c.want(soon, soon+alert)
		})
	}
}

func TestAccount_ADefectivePodOutlastsItsAgent(t *testing.T) {
	c, pods := newCluster(t, 3), failing(probe.Service{Name: probe.CheckLocalPods})
	c.asks(0, pods)
	c.want(never, never)
	seenWorking := pods
	seenWorking.HasWorked = true
	c.asks(0, seenWorking)
	c.round()
	c.asks(0, pods)
	c.want(soon, alert)
}

func TestAccount_ACanaryMustAnswerUnlessItsGapIsIgnored(t *testing.T) {
	for name, tt := range map[string]struct {
		check              string
		mayLack, hasWorked bool
		notOK, overdue     time.Duration
	}{
		"never reached":           {probe.CheckCanaryPod, false, false, soon, soon + alert},
		"ignored":                 {probe.CheckCanaryPod, true, false, never, never},
		"ignored, and has worked": {probe.CheckCanaryPod, true, true, soon, soon + alert},
		"policy never admitted":   {probe.CheckCanaryPolicy, false, false, never, never},
		"policy has admitted":     {probe.CheckCanaryPolicy, false, true, soon, soon + alert},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 3)
			c.in.Canary = &mesh.Canary{UID: "uid", Node: "node1", Policy: mesh.PolicyEnforced}
			c.in.MayLackCanary = tt.mayLack
			c.in.Worked.Canary, c.in.Worked.CanaryPolicy = tt.hasWorked, tt.hasWorked
			c.asks(0, failing(probe.Service{Name: tt.check, Address: "http://10.0.1.9:8095/canary/uid"}))
			c.want(tt.notOK, tt.overdue)
		})
	}
}

func TestAccount_ToleratesFewAgentsOnlyWhileTheyChange(t *testing.T) {
	for name, tt := range map[string]struct {
		stay           time.Duration
		notOK, overdue time.Duration
	}{
		"moves on":   {20 * time.Second, never, never},
		"stays long": {time.Hour, soon, alert},
	} {
		t.Run(name, func(t *testing.T) {
			c, began := newCluster(t, 10), time.Unix(1_790_000_000, 0)
			c.in.Tolerance.Loss = 0.03 // for one agent of twenty
			c.head = func(row *mesh.Row) {
				roster := c.registry.Roster().Agents
				if roster[int(c.now.Sub(began)/tt.stay)%len(roster)].Key == row.Source.Key {
					row.Services = []probe.Service{lossy(dnsService)}
				}
			}
			c.want(tt.notOK, tt.overdue)
		})
	}
}

package read

import (
	"context"
	"errors"
	"fmt"
	"time"

	"netchecker/probe/evidence"
)

// Budget is the time after which a reading hurries. What does not fit is said in Missing.
const Budget = 2 * time.Second

// partBudget is the most that one table takes. leastPart is what it gets in any case, so that huge tables, or a lack
// of CPU, leave time for the small ones.
const partBudget, leastPart = time.Second, 150 * time.Millisecond

// timeLimits bound a whole reading, and each of its parts.
type timeLimits struct{ whole, part, least time.Duration }

// read reads the network namespace of the process once. What could not be read is in Missing; the error is for a
// reading that has not even links and counters.
func read(ctx context.Context, i evidence.Interest, privileged bool, limits timeLimits) (*evidence.Snapshot, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	began := time.Now()
	r := &reading{stop: began.Add(limits.whole), limits: limits, wanted: want(i)}
	if d, ok := ctx.Deadline(); ok && d.Before(r.stop) {
		r.stop, r.limits.least = d, 0
	}
	r.tables()
	r.files()
	if privileged {
		r.firewall()
	}
	s := &r.Snapshot
	s.LeftOut.Lookups += r.wanted.cut
	s.At = time.Now().UTC()
	s.Took = time.Since(began)
	if len(s.Links) == 0 && !s.Counters[evidence.IPInReceives].Known {
		return nil, fmt.Errorf("read the node's network: %w", errors.Join(r.errs...))
	}
	return s, nil
}

// reading is a snapshot in the making.
type reading struct {
	evidence.Snapshot
	stop   time.Time
	limits timeLimits
	wanted *wanted
	errs   []error
}

// part is the time by which the next part must be done.
func (r *reading) part() time.Time {
	return time.Now().Add(max(min(time.Until(r.stop), r.limits.part), r.limits.least))
}

func (r *reading) missing(part string, err error) {
	if err == nil {
		return
	}
	if errors.Is(err, context.DeadlineExceeded) {
		err = errTime
	}
	r.errs = append(r.errs, fmt.Errorf("%s: %w", part, err))
	r.Missing = append(r.Missing, evidence.Missing{Part: part, Why: err.Error()})
}

// tables reads what netlink tells. Each step needs those before it.
func (r *reading) tables() {
	links, cut, err := readLinks(r.part())
	r.missing("links", err)
	r.LeftOut.Links += cut
	r.missing("queues", readQdiscs(r.part(), links))

	r.LeftOut.Addrs, r.Duplicates, err = readAddrs(r.part(), r.wanted, links)
	r.missing("addresses", err)
	r.Rules, r.LeftOut.Rules, err = readRules(r.part(), r.wanted)
	r.missing("rules", err)
	r.routing(links)

	r.neighbors(links)

	r.Links, cut, err = keepLinks(links)
	r.missing("links", err)
	r.LeftOut.Links += cut
	r.TunnelPorts = tunnelPorts(r.Links, links)
	if r.HasRead("queues") {
		r.Controls, err = readControls(r.part(), r.Links, links)
		r.missing("controls", err)
	}
	r.missing("offload", readOffloads(r.part(), r.Links, &r.Speeds))
}

// routing reads the routes, and asks the kernel how it routes packets to peers and those of the server's questions.
func (r *reading) routing(links map[int]*device) {
	var err error
	r.Lookups, err = readLookups(r.part(), r.wanted, links, r.Rules)
	r.missing("lookups", err)
	r.Answers, err = answerAll(r.part(), r.wanted.questions, links)
	r.missing("answers", err)
	r.Routes, r.LeftOut.Routes, err = readRoutes(r.part(), r.wanted, r.Rules, links)
	r.missing("routes", err)
	if err == nil {
		matchRoutes(r.Answers, r.Routes)
	}
}

// files reads what /proc tells.
func (r *reading) files() {
	var err error
	r.Counters, err = readCounters(r.part())
	r.missing("counters", err)
	r.Sysctls, err = readSysctls(r.part(), r.Links, r.wanted.self)
	r.missing("sysctls", err)
	r.Listeners, err = readListeners(r.part(), r.wanted.ports)
	r.missing("listeners", err)
	r.VirtualServers, err = readIPVS(r.part(), procNet()+"ip_vs", r.wanted.services)
	r.missing("ipvs", err)
	if len(r.wanted.questions) > 0 && r.Listens("tcp", evidence.BGPPort) {
		r.BGP, err = readBGP(r.part())
		if err == nil {
			r.BGPAttempts, err = readBGPAttempts(r.part())
		}
		r.missing("bgp", err)
	}
}

package read

import (
	"context"
	"errors"
	"fmt"
	"time"

	"netchecker/probe/evidence"
)

// Budget is the most that a reading takes. What does not fit is said in Missing.
const Budget = 500 * time.Millisecond

// partBudget is the most of it that one table takes, so that a huge one leaves time for the rest.
const partBudget = 150 * time.Millisecond

// timeLimits bound a whole reading, and each of its parts.
type timeLimits struct{ whole, part time.Duration }

// read reads the network namespace of the process once. What could not be read is in Missing; the error is for a
// reading that has not even links and counters.
func read(ctx context.Context, i evidence.Interest, privileged bool, limits timeLimits) (*evidence.Snapshot, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	began := time.Now()
	r := &reading{stop: began.Add(limits.whole), perPart: limits.part, wanted: want(i)}
	if d, ok := ctx.Deadline(); ok && d.Before(r.stop) {
		r.stop = d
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
	stop    time.Time
	perPart time.Duration
	wanted  *wanted
	errs    []error
}

// part is the time by which the next part must be done.
func (r *reading) part() time.Time {
	if limit := time.Now().Add(r.perPart); limit.Before(r.stop) {
		return limit
	}
	return r.stop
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

	fdb, cut, err := readFDB(r.part(), links)
	r.missing("fdb", err)
	r.LeftOut.FDB += cut
	ways := nextHops(r.Routes, r.Lookups, r.Answers)
	r.Neighbors, r.NeighborTable, r.LeftOut.Neighbors, err = readNeighbors(r.part(), r.wanted, ways, fdb, links)
	r.missing("neighbors", err)
	r.FDB, cut, err = keepFDB(fdb, r.wanted, r.Neighbors, links)
	r.missing("fdb", err)
	r.LeftOut.FDB += cut

	r.Links, cut, err = keepLinks(links)
	r.missing("links", err)
	r.LeftOut.Links += cut
	if r.HasRead("queues") {
		r.Controls, err = readControls(r.part(), r.Links, links)
		r.missing("controls", err)
	}
	r.missing("offload", readOffloads(r.part(), r.Links))
}

// routing reads the routes, and asks the kernel how it routes packets to peers and those of the server's questions.
func (r *reading) routing(links map[int]*device) {
	var err error
	r.Lookups, err = readLookups(r.part(), r.wanted, links, r.Rules)
	r.missing("lookups", err)
	r.Answers, err = answerAll(r.part(), r.wanted.questions, links)
	r.missing("answers", err)
	r.Routes, r.LeftOut.Routes, err = readRoutes(r.part(), r.wanted, links)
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
	r.ForwardedLate = countsForwardedLate(kernelRelease())
	r.Sysctls, err = readSysctls(r.part(), r.Links, r.wanted.self)
	r.missing("sysctls", err)
	r.Listeners, err = readListeners(r.part(), r.wanted.ports)
	r.missing("listeners", err)
	if len(r.wanted.questions) > 0 && r.Listens("tcp", evidence.BGPPort) {
		r.BGP, err = readBGP(r.part())
		r.missing("bgp", err)
	}
}

package sim

import (
	"time"

	"netchecker/mesh"
	core "netchecker/mesh/agent"
	"netchecker/probe"
)

// sender is the part of an agent that sends its rows: the real reporter, and a model of api/client.
type sender struct {
	reporter  *core.Reporter
	busyUntil time.Duration // when the last delivery ends
	buf       []byte
	knows     mesh.TableHash // the table that the server has seen
	relay     *Agent         // who relayed last; nil while the direct way works
	directAt  time.Duration  // when the direct way is tried again
}

const (
	// hedgeAfter is how long the direct way may be silent before peers are asked.
	hedgeAfter = 500 * time.Millisecond
	// retryDirect is how often a broken direct way is tried.
	retryDirect = 5 * time.Second
	// maxRelays is how many peers are asked.
	maxRelays = 6
)

// sendRows sends a row when one is due.
func (a *Agent) sendRows() {
	if a.cluster.now < a.rows.busyUntil {
		return
	}
	asked, heard := signalled(a.engine.Changed()), signalled(a.echo.Changed())
	a.report(core.Inputs{Changed: asked || heard})
}

// report completes the inputs of the reporter, and does what it says.
func (a *Agent) report(in core.Inputs) {
	in.Self, in.Plan = a.self, a.plan
	now := a.cluster.wall()
	if do := a.rows.reporter.Step(now, in); do.Row != nil {
		took := a.deliver(do.Row, do.Paths)
		a.rows.reporter.Sent(now, now.Add(took), a.plan.Nodes)
		a.rows.busyUntil = a.cluster.now + took
	}
}

func signalled(ch <-chan struct{}) bool {
	select {
	case <-ch:
		return true
	default:
		return false
	}
}

// deliver sends the row to the server, directly or through a peer, and returns how long that takes
// the agent.
func (a *Agent) deliver(row *mesh.Row, paths []probe.PathStatus) time.Duration {
	c, s := a.cluster, &a.rows
	wait := time.Duration(0)
	if c.now >= s.directAt {
		if c.exchange(a.Place, serverPlace) {
			s.relay = nil
			a.post(row, "", 0)
			return 0
		}
		wait = hedgeAfter
		s.directAt = c.now + retryDirect
	}
	for _, peer := range a.relays(paths) {
		if peer.pausedUntil <= c.now && c.exchange(a.Place, peer.Place) && c.exchange(peer.Place, serverPlace) {
			s.relay = peer
			a.post(row, peer.Key().String(), wait)
			return wait
		}
	}
	s.relay = nil
	c.rows.Undelivered++
	return core.RowTimeout
}

// exchange reports whether a small tcp exchange from one place to another succeeds.
func (c *Cluster) exchange(from, to Place) bool {
	p := Packet{Source: from, Destination: to, Kind: probe.TCP, Size: 1200, Flow: 1 << 30, Row: true}
	if c.judge(&p).Drop {
		return false
	}
	p.Reply = true
	return !c.judge(&p).Drop
}

// relays are the running peers to ask, beginning with the one that relayed last.
func (a *Agent) relays(paths []probe.PathStatus) (out []*Agent) {
	if a.rows.relay != nil {
		out = append(out, a.rows.relay)
	}
	for _, at := range a.plan.Relays(paths, nil, nil, a.cluster.random) {
		if peer := a.cluster.sites[at.Addr()].agent; peer != nil {
			out = append(out, peer)
		}
	}
	return out[:min(len(out), maxRelays)]
}

// post encodes the row and hands it to the server after a delay, with its table where the server does not know that.
func (a *Agent) post(row *mesh.Row, via string, delay time.Duration) {
	c, s := a.cluster, &a.rows
	withTable := core.SendsTable(row.Table, s.knows)
	s.buf = c.codec.Encode(s.buf[:0], row, withTable)
	body := append([]byte(nil), s.buf...)
	c.rows.count(body, row.Table.Len(), withTable)
	s.knows = row.Table.Hash()
	c.at(c.now+delay+wayDelay(a.Place, serverPlace), func() {
		if c.server.accept(body, via) {
			return
		}
		full := c.codec.Encode(nil, row, true)
		c.rows.count(full, row.Table.Len(), true)
		if !c.server.accept(full, via) {
			panic("sim: the server refuses a row with its table")
		}
	})
}

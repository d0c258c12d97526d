package agent

import (
	"fmt"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/probe"
)

// rester is a sender whose server answers each update at once.
type rester struct {
	*Sender
	nodes    int
	now      time.Time
	sequence uint64
	mayRest  bool
}

// resting returns a sender that has just sent an update with its full rest.
func resting(id uint64, nodes int) *rester {
	r := &rester{Sender: NewSender(senderStart, id, nodes), nodes: nodes, mayRest: true}
	for range 4 {
		r.send()
	}
	return r
}

// send sends the next update when it is due, and returns its head.
func (r *rester) send() mesh.Row {
	r.now = r.Due()
	r.sequence++
	u := r.Next(r.now, mesh.Row{Sequence: r.sequence}, columns{})
	ack := ackOf(u, r.nodes)
	ack.MayRest = r.mayRest
	r.Acked(r.now, ack)
	return u.Head
}

func TestSender_RestsAsLongAsItsUpdateStates(t *testing.T) {
	for nodes, want := range map[int]time.Duration{3: 5 * time.Second, 100: 25 * time.Second, 5000: 25 * time.Second} {
		r := resting(1, nodes)
		head := r.send()
		if wait := r.Due().Sub(r.now); wait != want || head.Interval+head.Rest != want {
			t.Errorf("%d nodes: waits %v and states %v + %v, want %v", nodes, wait, head.Interval, head.Rest, want)
		}
	}
}

func TestSender_EndsItsRestForAnyNews(t *testing.T) {
	for name, news := range map[string]func(r *rester){
		"change": func(r *rester) { columns{}.set(r.Sender, r.now, 1, 2) },
		"loss":   func(r *rester) { r.Result(r.now, probe.Result{Fate: probe.FateLost}) },
		"alarm":  func(r *rester) { r.Alarm(r.now) },
		"order":  func(r *rester) { r.Hurry(r.now) },
		"woken":  func(r *rester) { r.Wake(r.now) },
		"doubt":  func(r *rester) { r.StayAwake(r.now) },
	} {
		for _, nodes := range []int{3, 100, 5000} {
			t.Run(fmt.Sprint(name, "/", nodes), func(t *testing.T) {
				r := resting(1, nodes)
				head := r.send()
				r.now = r.now.Add(head.Interval)
				news(r)
				if wait := r.Due().Sub(r.now); wait > head.Interval {
					t.Errorf("waits %v, want at most its interval of %v", wait, head.Interval)
				}
			})
		}
	}
}

func TestSender_RestsOnWhileRarerProbesSucceedForTheFirstTime(t *testing.T) {
	column := func(udp, tcp probe.State) mesh.Change {
		statuses := [probe.Kinds]probe.Status{probe.UDP: {State: udp}, probe.TCP: {State: tcp}}
		return mesh.Change{Cell: mesh.PackCell(&statuses)}
	}
	for name, c := range map[string]struct {
		old, current mesh.Change
		rests        bool
	}{
		"first success": {column(probe.OK, probe.Unknown), column(probe.OK, probe.OK), true},
		"first failure": {column(probe.OK, probe.Unknown), column(probe.OK, probe.Failing), false},
		"repair":        {column(probe.OK, probe.Failing), column(probe.OK, probe.OK), false},
		"new path":      {column(probe.Unknown, probe.Unknown), column(probe.OK, probe.OK), false},
		"failing path":  {column(probe.Failing, probe.Unknown), column(probe.Failing, probe.OK), false},
	} {
		r := resting(1, 1000)
		r.send()
		r.Change(r.now, c.old, c.current)
		if r.IsResting() != c.rests {
			t.Errorf("%s: rests is %v, want %v", name, r.IsResting(), c.rests)
		}
	}
}

func TestSender_DoesNotRestAgainstTheServerOrAfterAFailure(t *testing.T) {
	r := resting(1, 3)
	r.mayRest = false
	if head := r.send(); r.Due().Sub(r.now) != head.Interval {
		t.Errorf("waits %v although the server needs its updates", r.Due().Sub(r.now))
	}
	r = resting(1, 3)
	now := r.Due()
	u := r.Next(now, mesh.Row{Sequence: 9}, columns{})
	r.Failed(now, 0)
	if wait := r.Due().Sub(now); wait != u.Head.Interval {
		t.Errorf("waits %v after a failed update", wait)
	}
}

func TestSender_AgentsThatAreWokenTogetherKeepToTheServersRate(t *testing.T) {
	const nodes = 5000
	woken, bySecond := senderStart.Add(3*time.Minute), map[int64]int{}
	for id := range uint64(mesh.Networks * nodes) {
		r := resting(id*0x9e3779b97f4a7c15, nodes)
		for r.Due().Before(woken) {
			r.send()
		}
		r.Wake(woken)
		bySecond[r.Due().Unix()]++
	}
	for second, updates := range bySecond {
		if updates > mesh.UpdateRate {
			t.Errorf("%d updates in second %d", updates, second-woken.Unix())
		}
	}
}

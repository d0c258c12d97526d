package engine

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"netchecker/probe"
)

// play enters a history: '.' is an answer after 1 ms, 'x' a time-out, 'r' a refusal, 's' an answer
// after 200 ms, 'w' an answer of the wrong peer, '-' a probe whose outcome is not known. One probe each 250 ms.
func play(w *Window, history string, now time.Duration) time.Duration {
	for _, outcome := range history {
		seq := w.Send()
		now += 250 * time.Millisecond
		switch outcome {
		case '.':
			w.Good(seq, time.Millisecond, now)
		case 's':
			w.Good(seq, 200*time.Millisecond, now)
		case 'x':
			w.Lost(seq, probe.CodeTimeout, now)
		case 'r':
			w.Lost(seq, probe.CodeRefused, now)
		case 'w':
			w.Lost(seq, probe.CodeWrongPeer, now)
		}
	}
	return now
}

func TestWindow_verdicts(t *testing.T) {
	good, lossy := strings.Repeat(".", 30), strings.Repeat("..x", 11)
	for _, tt := range []struct {
		name, history string
		state         probe.State
		code          probe.Code
	}{
		{"nothing sent is unknown", "", probe.Unknown, probe.CodeNone},
		{"nothing known is unknown", "----", probe.Unknown, probe.CodeNone},
		{"the first answer is enough", ".", probe.OK, probe.CodeNone},
		{"one loss at the start is unknown", "x", probe.Unknown, probe.CodeNone},
		{"four losses at the start fail", "xxxx", probe.Failing, probe.CodeTimeout},
		{"one loss in a clean window is ok", good + "x", probe.OK, probe.CodeNone},
		{"one loss, then answers, is ok", good + "x....", probe.OK, probe.CodeNone},
		{"three losses in a row are a burst", good + "xxx", probe.OK, probe.CodeNone},
		{"the first loss and the burst of three fail", good + "xxxx", probe.Failing, probe.CodeTimeout},
		{"a refusal is named", good + "rrrr", probe.Failing, probe.CodeRefused},
		{"an error among time-outs stays named", good + "xrxxx", probe.Failing, probe.CodeRefused},
		{"so does the wrong peer, which limits its answers", good + "wwxxxx", probe.Failing, probe.CodeWrongPeer},
		{"but only for 16 losses", good + "ww" + strings.Repeat("x", 17), probe.Failing, probe.CodeTimeout},
		{"an error from before the last clean window is not named again",
			good + "rrrr" + strings.Repeat(".", 40) + "xxxxxx", probe.Failing, probe.CodeTimeout},
		{"two losses of 20 are chance", good + "x...x", probe.OK, probe.CodeNone},
		{"11 of 33 are not", good + lossy, probe.Degraded, probe.CodeLoss},
		{"light loss never degrades", strings.Repeat(good+"x", 50), probe.OK, probe.CodeNone},
		{"a new path is not degraded by a moment that is long over", "..xx" + strings.Repeat(".", 16), probe.OK, probe.CodeNone},
		{"nor if it began with that moment", "xxx" + strings.Repeat(".", 17), probe.OK, probe.CodeNone},
		{"but by heavy loss", lossy, probe.Degraded, probe.CodeLoss},
		{"two losses further apart than 20 do not", good + "x" + strings.Repeat(".", 20) + "x", probe.OK, probe.CodeNone},
		{"one answer ends failing", good + "xxxxxx.", probe.Degraded, probe.CodeLoss},
		{"six good do not end what lost six in a row", good + "xxxxxx......", probe.Degraded, probe.CodeLoss},
		{"seven do", good + "xxxxxx.......", probe.OK, probe.CodeNone},
		{"nineteen good are not a clean window", good + "xxxx.xxx" + strings.Repeat(".", 19), probe.Degraded, probe.CodeLoss},
		{"twenty good are", good + "xxxx.xxx" + strings.Repeat(".", 20), probe.OK, probe.CodeNone},
		{"35 good do not end random loss", good + lossy + strings.Repeat(".", 35), probe.Degraded, probe.CodeLoss},
		{"36 do", good + lossy + strings.Repeat(".", 36), probe.OK, probe.CodeNone},
		{"one answer does not end an outage", good + "xxxxxxxx.", probe.Failing, probe.CodeTimeout},
		{"nor do four", good + "xxxxxxxx....", probe.Failing, probe.CodeTimeout},
		{"five do", good + "xxxxxxxx.....", probe.OK, probe.CodeNone},
		{"what was lost while it was down is no loss now", good + "xxxxxxxx" + strings.Repeat(".", 20), probe.OK, probe.CodeNone},
		{"an answer amid losses is partial loss", good + "xxxxxxxx.x", probe.Degraded, probe.CodeLoss},
		{"five are not enough soon after the last time", good + "xxxxxxxx.....xxxxxxxx.....", probe.Degraded, probe.CodeLoss},
		{"four losses in a row amid loss of half are chance", good + "x.x.x.x.x.x.xxxx", probe.Degraded, probe.CodeLoss},
		{"twelve are not", good + "x.x.x.x.x.x.xxxxxxxxxxxx", probe.Failing, probe.CodeTimeout},
		{"dead flows in a row are no outage", strings.Repeat(".xxxxxxxxxxxxxxx", 4), probe.Degraded, probe.CodeLoss},
		{"until the last flow is lost", strings.Repeat(".xxxxxxxxxxxxxxx", 4) + "x", probe.Failing, probe.CodeTimeout},
		{"local refusals among answers are named", good + strings.Repeat("r.r..r", 4), probe.Degraded, probe.CodeRefused},
		{"unknown outcomes neither count nor break a run", good + "x-x-x-x", probe.Failing, probe.CodeTimeout},
		{"nineteen slow answers are ok", good + strings.Repeat("s", 19), probe.OK, probe.CodeNone},
		{"twenty are slow", good + strings.Repeat("s", 20), probe.Degraded, probe.CodeSlow},
		{"one fast answer is not five", good + strings.Repeat("s", 20) + ".", probe.Degraded, probe.CodeSlow},
		{"five fast answers are ok", good + strings.Repeat("s", 20) + ".....", probe.OK, probe.CodeNone},
		{"slow from the start is this path's own baseline", strings.Repeat("s", 40), probe.OK, probe.CodeNone},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var w Window
			play(&w, tt.history, 0)
			if w.State() != tt.state || w.Code() != tt.code {
				t.Errorf("%s: %v %v, want %v %v", tt.history, w.State(), w.Code(), tt.state, tt.code)
			}
		})
	}
}

func TestWindow_Excuse_leaves_a_slow_path_slow(t *testing.T) {
	var w Window
	now := play(&w, strings.Repeat(".", 30)+strings.Repeat("s", 20)+"xxxx", 0)
	if w.State() != probe.Failing || !w.Excuse(now) {
		t.Fatalf("%v %v, want a failing path whose losses are excused", w.State(), w.Code())
	}
	if w.State() != probe.Degraded || w.Code() != probe.CodeSlow {
		t.Errorf("%v %v, want %v %v", w.State(), w.Code(), probe.Degraded, probe.CodeSlow)
	}
}

func TestWindow_order_of_arrival_does_not_matter(t *testing.T) {
	const history = "..........x..xx.xx...........x...x.xxxxx"
	var inOrder Window
	end := play(&inOrder, history, 0)
	rng := rand.New(rand.NewPCG(1, 1))
	for range 50 {
		var w Window
		for range history {
			w.Send()
		}
		for _, i := range rng.Perm(len(history)) {
			if history[i] == 'x' {
				w.Lost(uint32(i+1), probe.CodeTimeout, end)
			} else {
				w.Good(uint32(i+1), time.Millisecond, end)
			}
		}
		if w.done != inOrder.done || w.lost != inOrder.lost {
			t.Fatalf("lost %064b, in order %064b", w.lost, inOrder.lost)
		}
		run, losses, seen := w.tail(20)
		if r, l, s := inOrder.tail(20); r != run || l != losses || s != seen {
			t.Fatalf("tail %d %d %d, in order %d %d %d", run, losses, seen, r, l, s)
		}
	}
}

func TestWindow_Status_counts_since_the_trouble_began(t *testing.T) {
	var w Window
	now := play(&w, strings.Repeat(".", 60), 0)
	if s := w.Status(now); s.Loss != 0 || s.RTT != time.Millisecond || s.Forward != probe.LossUnknown {
		t.Errorf("clean: %+v", s)
	}
	now = play(&w, strings.Repeat("x", 20), now)
	s := w.Status(now + time.Second)
	if s.Loss != 200 || s.Forward != probe.LossUnknown || s.Age < time.Second || s.Age > 6*time.Second {
		t.Errorf("dead: %+v", s)
	}
	now = play(&w, strings.Repeat(".", 64), now)
	if s := w.Status(now); s.Loss != 0 || s.State != probe.OK {
		t.Errorf("repaired: %+v", s)
	}
}

func TestWindow_directions(t *testing.T) {
	var w Window
	for range 64 {
		w.Send()
	}
	var received uint64
	for seq := uint32(1); seq <= 64; seq++ {
		switch {
		case seq == 64: // answered last, so that the peer's report covers all
			received |= 1
			w.Good(seq, 0, 0)
		case seq%4 == 0: // lost on the way there
			w.Lost(seq, probe.CodeTimeout, 0)
		case seq%8 == 1: // received, the answer was lost
			received |= 1 << (64 - seq)
			w.Lost(seq, probe.CodeTimeout, 0)
		default:
			received |= 1 << (64 - seq)
			w.Good(seq, 0, 0)
		}
	}
	w.Heard(64, received)
	w.first = 1
	if s := w.Status(0); s.Loss != probe.LossOf(23, 64) || s.Forward != probe.LossOf(15, 64) || s.Return != probe.LossOf(8, 49) {
		t.Errorf("%+v", s)
	}
	w.PeerRestarted()
	if s := w.Status(0); s.Forward != probe.LossOf(0, 1) {
		t.Errorf("the peer restarted and only the newest sequence is its own: %+v", s)
	}
	w.Heard(1000, ^uint64(0)) // a report on sequences that were never sent
	w.Heard(0, ^uint64(0))
}

func TestWindow_Forget_takes_out_one_source_port(t *testing.T) {
	var w Window
	for range 20 { // its retries
		w.scoreLoss()
	}
	play(&w, strings.Repeat("...x............", 4), 0)
	if slots := w.BadFlows(0); slots != 1<<4 {
		t.Fatalf("bad slots %016b", slots)
	}
	if ports := w.BadFlows(3); ports != 1<<7 {
		t.Fatalf("bad ports %016b", ports)
	}
	w.Forget(4)
	if w.lost != 0 {
		t.Errorf("still lost %064b", w.lost)
	}
	if _, _, seen := w.tail(64); seen != 60 {
		t.Errorf("%d outcomes known, want 60", seen)
	}
}

func TestWindow_outage_ends_though_its_losses_are_forgotten(t *testing.T) {
	var w Window
	now := play(&w, "......xxxx", 0) + outageTime
	for slot := range uint32(probe.Flows) {
		w.Forget(slot)
	}
	now = play(&w, "....", now)
	if w.State() != probe.Failing {
		t.Errorf("%v after four answers", w.State())
	}
	play(&w, ".", now)
	if w.State() != probe.OK {
		t.Errorf("%v after five answers", w.State())
	}
}

func TestWindow_relapse_needs_a_longer_clean_window(t *testing.T) {
	var w Window
	now := play(&w, strings.Repeat(".", 30)+"xxxx"+strings.Repeat(".", 20), 0)
	now = play(&w, "xxxx.x"+strings.Repeat(".", 20), now)
	if w.State() != probe.Degraded {
		t.Errorf("a path that flaps is %v after 20 good", w.State())
	}
	play(&w, strings.Repeat(".", 20), now)
	if w.State() != probe.OK {
		t.Errorf("%v after 40 good", w.State())
	}
}

func TestWindow_an_old_error_names_no_new_trouble(t *testing.T) {
	w := NewWindow(0)
	play(&w, strings.Repeat(".", 20)+"r"+strings.Repeat(".", 30)+"xxxx", 0)
	if w.State() != probe.Failing || w.Code() != probe.CodeTimeout {
		t.Errorf("got %v %v, want failing timeout", w.State(), w.Code())
	}
}

func TestWindow_Mismatch_is_unknown(t *testing.T) {
	var w Window
	now := play(&w, "....xxxx", 0)
	w.Mismatch(now)
	if w.State() != probe.Unknown || w.Code() != probe.CodeKeyMismatch || w.Dirty() {
		t.Errorf("%v %v", w.State(), w.Code())
	}
	play(&w, ".", now)
	if w.State() != probe.OK {
		t.Errorf("%v after an answer", w.State())
	}
}

func TestWindow_ignores_what_is_too_old(t *testing.T) {
	var w Window
	play(&w, strings.Repeat(".", 100), 0)
	before := w
	w.Lost(30, probe.CodeTimeout, 0)
	w.Good(1, 0, 0)
	w.Lost(101, probe.CodeTimeout, 0) // not sent yet
	if w != before {
		t.Error("an outcome outside the window changed it")
	}
}

func TestBadFlows(t *testing.T) {
	for _, tt := range []struct {
		name, history string // newest last
		want          uint16 // by sequence mod 16, the first sequence is 1
	}{
		{"all good", strings.Repeat(".", 64), 0},
		{"all lost", strings.Repeat("x", 64), 0},
		{"one slot dead", strings.Repeat("..x.............", 3), 1 << 3},
		{"one slot lost once", strings.Repeat(".", 40) + "x" + strings.Repeat(".", 10), 0},
		{"four of sixteen dead of late", strings.Repeat(".", 32) + strings.Repeat("x...x...x...x...", 2),
			1<<1 | 1<<5 | 1<<9 | 1<<13},
		{"one slot dead, another healed", strings.Repeat("..x..x..........", 2) + strings.Repeat("..x.............", 1),
			0},
		{"fourteen of sixteen dead", strings.Repeat("xxxxxxx.xxxxxxx.", 2), 0x7f<<1 | 0x7f<<9&0xffff},
		{"fifteen of sixteen dead", strings.Repeat("xxxxxxxxxxxxxxx.", 2), 0xfffe},
		{"one answer may be chance", strings.Repeat("x", 15) + "-" + strings.Repeat("x", 15) + ".", 0},
		{"nothing known", strings.Repeat("-", 64), 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var w Window
			play(&w, tt.history, 0)
			if got := probe.BadFlows(w.done, w.lost, w.last); got != tt.want {
				t.Errorf("%016b, want %016b", got, tt.want)
			}
		})
	}
}

func TestBadFlows_random_loss_has_none(t *testing.T) {
	rng := rand.New(rand.NewPCG(5, 6))
	for _, share := range []float64{0.05, 0.1, 0.2, 0.3, 0.5, 0.7, 0.8, 0.9, 0.95} {
		wrong := 0
		for range 2000 {
			lost := uint64(0)
			for i := range 64 {
				if rng.Float64() < share {
					lost |= 1 << i
				}
			}
			if probe.BadFlows(^uint64(0), lost, 64) != 0 {
				wrong++
			}
		}
		if wrong > 40 { // 2 %
			t.Errorf("at %.0f %% random loss %d of 2000 windows name a flow", 100*share, wrong)
		}
	}
}

func TestMinimum(t *testing.T) {
	var m minimum
	if m.min() != 0 {
		t.Error("empty")
	}
	m.add(5)
	m.add(3)
	m.turn()
	if m.min() != 3 {
		t.Error("the block before counts")
	}
	m.add(4)
	if m.min() != 3 {
		t.Error("the smaller of both")
	}
	m.turn()
	if m.min() != 4 {
		t.Error("two blocks later it is forgotten")
	}
	m.add(time.Hour)
	if m.min() != 4 {
		t.Error("what does not fit is the largest that does")
	}
}

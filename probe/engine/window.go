package engine

import (
	"math/bits"
	"time"

	"netchecker/probe"
)

// Window holds the outcomes of the last 64 probes of one kind to one target, in the order they were
// sent, and judges them. It is pure: time comes in as an argument, a monotonic reading.
type Window struct {
	last  uint32 // sequence of the newest probe, from 1; bit i of the sets below is sequence last-i
	first uint32 // sequence of the first loss of the present trouble; 0 when there is none
	done  uint64 // outcome known
	lost  uint64 // outcome is a loss; subset of done
	heard uint64 // the peer received it
	limit uint32 // highest sequence that the peer's reports speak of
	known uint8  // how many of the newest sequences the peer's present life can speak of

	overdue uint64    // lost, or unanswered for longer than usual
	test    *lossTest // nil: defaultLossTest
	score   float32   // of that test

	state     probe.State
	code      probe.Code
	lossCode  probe.Code // class of the last losses
	lossAge   uint8      // losses since lossCode was seen
	slow      uint8      // slow answers in a row
	brisk     uint8      // answers in a row that were not slow
	relapses  uint8      // doubles what counts as clean
	isShared  bool       // much else was lost at the same time: a few losses in a row were an outage
	hasError  bool       // a loss of the present trouble was an error, not silence
	isLate    bool       // the last answer was overdue
	isRandom  bool       // at the last loss, the trouble was neither an outage nor dead flows
	isCostly  bool       // any kind but udp: fewer answers end its trouble
	share     uint8      // of lost probes at the last loss, in sixteenths
	since     time.Duration
	healed    time.Duration // when the state last became OK after trouble
	returned  time.Duration // when the first answer after an outage came
	bad       uint16        // slots (sequence mod 16) that lose everything, see BadFlows
	rtts      minimum
	baselines minimum
	epoch     time.Duration // when baselines last turned
}

const (
	// verdictWindow is over how many of the newest outcomes loss is judged.
	verdictWindow = 20
	// goodRun is how many answers in a row precede OK.
	goodRun = 5
	// outageRun and outageTime are how many probes in a row, or for how long all of them, are lost in an outage at
	// least: 30 % of loss makes a run of four each minute, and one of eight every other hour.
	outageRun, outageTime = 8, 10 * time.Second
	// goodTime is how far apart two answers in a row say as much, where thousands of paths wait for their turn.
	goodTime = 2 * time.Second
	// baselineAge is how long a baseline is kept at least: a faster path of yesterday is no reason for alarm today.
	baselineAge = 12 * time.Hour
	// slowFactor and slowExtra bound a round trip: 5 × baseline + 20 ms.
	slowFactor, slowExtra = 5, 20 * time.Millisecond
	// flapTime is how soon after OK a new fault counts as a relapse.
	flapTime = time.Minute
	// cleanMax bounds how many clean outcomes a flapping path needs: 28 take 7 s, so that a fault that
	// comes twice within a minute is gone 10 s after its second repair, too.
	cleanMax = 28
)

// NewWindow returns a window whose first probe has the sequence after base.
func NewWindow(base uint32) Window { return Window{last: base, limit: base} }

// Next returns the sequence that the next probe will have.
func (w *Window) Next() uint32 { return w.last + 1 }

// Send enters the next probe and returns its sequence.
func (w *Window) Send() uint32 {
	w.last++
	w.done, w.lost, w.heard, w.overdue = w.done<<1, w.lost<<1, w.heard<<1, w.overdue<<1
	w.known = min(w.known+1, 64)
	return w.last
}

// Good enters an answer to sequence seq; rtt is 0 where it could not be measured.
func (w *Window) Good(seq uint32, rtt, now time.Duration) {
	bit, ok := w.bit(seq)
	if !ok {
		return
	}
	w.done |= bit
	w.lost &^= bit
	w.isLate = w.overdue&bit != 0
	w.scoreAnswer(w.isLate)
	w.overdue &^= bit
	w.heard |= bit
	if rtt > 0 {
		w.measure(rtt, now)
	}
	w.judge(now)
}

// Lost enters a loss of sequence seq.
func (w *Window) Lost(seq uint32, code probe.Code, now time.Duration) {
	bit, ok := w.bit(seq)
	if !ok {
		return
	}
	w.done |= bit
	w.lost |= bit
	w.markOverdue(seq)
	if w.first == 0 {
		w.first, w.hasError, w.lossCode = seq, false, probe.CodeNone
	}
	w.hasError = w.hasError || code != probe.CodeTimeout && code != probe.CodeHung
	// A time-out says less than an error does, and errors come for some of the lost probes only
	// (the kernel reports a failed ARP once in three seconds): one stays said for 16 losses.
	w.lossAge++
	// A stall is seen with every connection, so two failed handshakes in a row are a fault of their own.
	isOutdated := w.lossAge > 16 || w.lossCode == probe.CodeHung && w.lossAge >= 2
	if code != probe.CodeTimeout || w.lossCode == probe.CodeNone || isOutdated {
		w.lossCode, w.lossAge = code, 0
	}
	w.judge(now)
	w.noteShare()
}

// Heard enters the peer's report of what it received: bit i of received is sequence highest-i.
func (w *Window) Heard(highest uint32, received uint64) {
	shift := w.last - highest
	if highest > w.last || shift >= 64 {
		return
	}
	w.heard |= received << shift
	w.limit = max(w.limit, highest)
}

// PeerRestarted says that the peer lost its memory: what it does not know of earlier sequences proves nothing.
func (w *Window) PeerRestarted() { w.known = 1 }

// Forget drops the outcomes of one slot (sequence mod 16), whose source port is being replaced.
func (w *Window) Forget(slot uint32) {
	mask := uint64(0x0001_0001_0001_0001) << ((w.last - slot) & (probe.Flows - 1))
	w.done &^= mask
	w.lost &^= mask
	w.overdue &^= mask
}

// Excuse drops the losses of the present trouble, for which the peer's process and not the path is to blame, and
// reports whether it did. It drops none if one of them was an error, such as a refusal.
func (w *Window) Excuse(now time.Duration) bool {
	if w.first == 0 || w.hasError {
		return false
	}
	w.dropLosses()
	if w.done == 0 {
		w.Restart()
		return true
	}
	if w.slow < verdictWindow {
		w.set(probe.OK, probe.CodeNone, now)
	}
	w.judge(now)
	return true
}

// dropLosses forgets the losses of the present trouble and their error, so that neither counts toward the next one.
func (w *Window) dropLosses() {
	if w.first != 0 {
		dropped := w.lost & w.trouble()
		w.done, w.lost, w.overdue = w.done&^dropped, w.lost&^dropped, w.overdue&^dropped
	}
	w.first, w.isShared, w.lossCode, w.score = 0, false, probe.CodeNone, 0
}

// Mismatch says that the peer holds none of our keys: nothing is known of the path.
func (w *Window) Mismatch(now time.Duration) {
	w.Restart()
	w.set(probe.Unknown, probe.CodeKeyMismatch, now)
}

// Restart forgets all outcomes; how long a round trip takes is kept.
func (w *Window) Restart() {
	w.done, w.lost, w.first, w.bad, w.slow = 0, 0, 0, 0, 0
	w.overdue, w.score = 0, 0
	w.state, w.code, w.lossCode = probe.Unknown, probe.CodeNone, probe.CodeNone
}

// bit returns the place of seq in the sets; false when it is too old.
func (w *Window) bit(seq uint32) (uint64, bool) {
	age := w.last - seq
	return 1 << (age & 63), age < 64
}

func (w *Window) measure(rtt, now time.Duration) {
	if now-w.epoch > baselineAge {
		w.baselines.turn()
		w.epoch = now
	}
	if base := w.Baseline(); base > 0 && rtt > slowFactor*base+slowExtra {
		w.slow, w.brisk = min(w.slow+1, 250), 0
	} else {
		w.slow, w.brisk = 0, min(w.brisk+1, 250)
	}
	w.rtts.add(rtt)
	if w.rtts.count >= verdictWindow/2 {
		w.rtts.turn()
	}
	w.baselines.add(rtt)
}

// Baseline returns the smallest round trip of the last 12 to 24 hours; 0 when none was measured.
func (w *Window) Baseline() time.Duration { return w.baselines.min() }

// judge draws the state from the outcomes.
func (w *Window) judge(now time.Duration) {
	w.bad = 0
	if w.isBeyondChance() {
		w.bad = probe.BadFlows(w.done, w.lost, w.last)
	}
	if w.judgeShared(now) || w.judgeOutage(now) {
		return
	}
	run, losses, seen := w.tail(verdictWindow)
	switch {
	case w.isDown(run):
		w.set(probe.Failing, w.lossCode, now)
	case w.clean():
		w.end(now)
	case w.isLossy(losses, seen), w.bad != 0:
		w.set(probe.Degraded, w.partialCode(), now)
	case w.slow >= verdictWindow:
		w.set(probe.Degraded, probe.CodeSlow, now)
	case w.state == probe.Failing:
		w.set(probe.Degraded, w.partialCode(), now)
	case w.state == probe.Unknown && run == 0:
		w.set(probe.OK, probe.CodeNone, now)
	case w.state == probe.OK && w.score == 0:
		w.first, w.isShared = 0, false
	}
}

// isDown reports whether so many losses in a row make the path failing.
func (w *Window) isDown(run int) bool {
	return run > 0 && run >= w.failRun(run) && w.unanswered() >= w.lossTest().run && !w.isAmidDeadFlows()
}

// isAmidDeadFlows reports whether the newest losses are those of dead source ports that follow each other, while
// another port has answered its last probe.
func (w *Window) isAmidDeadFlows() bool {
	const outage = 4 // ports that have just stopped answering
	answers := w.done &^ w.lost
	stopped := w.lost & w.sinceAnswer() & (answers >> probe.Flows)
	return w.bad != 0 && bits.OnesCount64(stopped) < outage
}

// isLossy reports whether so many losses among the newest outcomes degrade the path. They do not if it lost a few
// probes in a row before it had enough outcomes for a verdict, and has answered since: that alarm would come seconds
// after the trouble has ended.
func (w *Window) isLossy(losses, seen int) bool {
	if losses <= max(1, w.lossTest().stray) || seen < verdictWindow || !w.isBeyondChance() {
		return false
	}
	back, isOutage := w.outage()
	isBygone := w.state == probe.OK && isOutage && back >= goodRun && bits.OnesCount64(w.done)-back < verdictWindow
	return !isBygone
}

// judgeShared judges a path that lost a few probes in a shared outage and was not called bad in time; false says that
// it is another one.
func (w *Window) judgeShared(now time.Duration) bool {
	if !w.isShared || w.state != probe.OK {
		return false
	}
	back, isOutage := w.outage()
	if isOutage && back >= goodRun {
		w.forgive(now)
	}
	return isOutage && back > 0
}

// judgeOutage judges a bad path from which nothing has come back before its newest answers; false says that it is
// another one, or was down for a moment only and is not back for sure.
func (w *Window) judgeOutage(now time.Duration) bool {
	if w.state == probe.Degraded && w.isBack() {
		w.forgive(now)
		return true
	}
	back, isOutage := w.outage()
	switch {
	case !isOutage || w.state != probe.Failing:
		return false
	case back == 0:
		w.set(probe.Failing, w.lossCode, now)
	case w.relapses > 0 || !w.wasDown(now):
		return false
	case back == 1:
		w.returned = now
	case back >= goodRun || now-w.returned >= goodTime:
		w.forgive(now)
	}
	return true
}

// shortOutage is the least product of the losses in a row that a short outage is made of and the answers in a row
// that end it. By chance alone, whatever the share of loss, such a row comes less than once in 800 times: p^k·(1-p)^n
// is largest for p = k/(k+n).
const shortOutage = 40

// isBack reports whether a degraded path lost all probes in one row, fewer than in an outage for sure, and has
// answered often enough since.
func (w *Window) isBack() bool {
	back, isOutage := w.outage()
	lost := bits.OnesCount64(w.lost & w.trouble())
	return isOutage && w.relapses == 0 && w.slow == 0 && back >= goodRun && (w.isShared || lost*back >= shortOutage)
}

// forgive ends an outage: what was lost while the path was down is no loss now.
func (w *Window) forgive(now time.Duration) {
	w.done, w.lost, w.bad = w.done&w.sinceLoss(), 0, 0
	w.end(now)
}

// end calls the path OK again.
func (w *Window) end(now time.Duration) {
	w.first, w.healed, w.isShared, w.score = 0, now, false, 0
	w.lossCode = probe.CodeNone // the next trouble is another one
	w.set(probe.OK, probe.CodeNone, now)
}

// outage reports whether nothing at all has come back between the first loss of the present trouble and the newest
// one, and how many answers in a row have come since. Such a path was down and is not lossy: a few answers show that
// it is up, where partial loss takes a clean window to disprove.
func (w *Window) outage() (back int, isOutage bool) {
	if w.lost == 0 { // those that were are forgotten with their source ports
		return bits.OnesCount64(w.done), true
	}
	since := w.sinceLoss()
	return bits.OnesCount64(w.done & since), w.done&^w.lost&w.trouble()&^since == 0
}

// trouble returns the mask of the sequences since the first loss of the present trouble.
func (w *Window) trouble() uint64 { return ^uint64(0) >> (64 - min(w.last-w.first+1, 64)) }

// sinceLoss returns the mask of the sequences after the newest loss.
func (w *Window) sinceLoss() uint64 { return 1<<bits.TrailingZeros64(w.lost) - 1 }

// sinceAnswer returns the mask of the sequences after the newest answer.
func (w *Window) sinceAnswer() uint64 { return 1<<bits.TrailingZeros64(w.done&^w.lost) - 1 }

// wasDown reports whether a failing path has lost too much in a row for chance.
func (w *Window) wasDown(now time.Duration) bool {
	return bits.OnesCount64(w.lost&w.trouble()) >= outageRun || now-w.since >= outageTime
}

// tail returns how many of the newest known outcomes are losses in a row, and how many of the newest n are losses.
func (w *Window) tail(n int) (run, losses, seen int) {
	if w.lost == 0 {
		return 0, 0, min(bits.OnesCount64(w.done), n)
	}
	unbroken := true
	for left := w.done; left != 0 && seen < n; left &= left - 1 {
		seen++
		if w.lost&left&-left == 0 {
			unbroken = false
			continue
		}
		losses++
		if unbroken {
			run++
		}
	}
	return run, losses, seen
}

// failRun is how many losses in a row make a path failing: the first one and the burst of three that
// follows it, all of them, where the trouble has just begun. Where it began with partial loss, chance
// alone makes such runs, and the run must be so long that it would do so once in 500 times or less.
func (w *Window) failRun(run int) int {
	before, losses := 0, 0
	for left := w.done & w.trouble(); left != 0 && before < 32+run; left &= left - 1 {
		before++
		if before > run && w.lost&left&-left != 0 {
			losses++
		}
	}
	before -= run
	switch {
	case losses < 2 || losses*5 < before:
		return 4
	case losses*10 < before*3:
		return 6
	case losses*20 < before*9:
		return 8
	case losses*10 < before*6:
		return 10
	}
	return 12
}

// partialCode is the class that a partly lossy path shows: a time-out there is simply loss.
func (w *Window) partialCode() probe.Code {
	if w.lossCode == probe.CodeTimeout || w.lossCode == probe.CodeNone {
		return probe.CodeLoss
	}
	return w.lossCode
}

// clean reports whether a degraded path may be called OK: only stray losses in cleanRun outcomes, and five
// brisk answers where it had been slow.
func (w *Window) clean() bool {
	if w.state != probe.Degraded || w.bad != 0 || w.slow >= verdictWindow {
		return false
	}
	need := w.cleanRun()
	_, losses, seen := w.tail(need)
	return losses <= w.lossTest().stray*need/verdictWindow && seen >= need &&
		(w.brisk >= goodRun || w.code != probe.CodeSlow)
}

func (w *Window) set(s probe.State, c probe.Code, now time.Duration) {
	if s != w.state {
		if w.state == probe.OK {
			w.relapses = 0
			if w.healed > 0 && now-w.healed < flapTime {
				w.relapses = 1
			}
		}
		w.state, w.since = s, now
	}
	w.code = c
}

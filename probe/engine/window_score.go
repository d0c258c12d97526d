package engine

import (
	"math/bits"

	"netchecker/probe"
)

func (w *Window) lossTest() lossTest {
	if w.test == nil {
		return defaultLossTest
	}
	return *w.test
}

// scoreLoss counts a probe that is lost or overdue. Waiting for its time-out would count the answers after it first.
func (w *Window) scoreLoss() {
	test := w.lossTest()
	w.score = min(w.score+test.lost, 2*test.threshold)
}

// scoreAnswer counts an answer, and withdraws the loss if its probe was overdue.
func (w *Window) scoreAnswer(wasOverdue bool) {
	test := w.lossTest()
	if wasOverdue {
		w.score -= test.lost
	}
	w.score = max(w.score+test.answered, 0)
}

// markOverdue enters that sequence seq has had no answer in the usual time.
func (w *Window) markOverdue(seq uint32) {
	if bit, ok := w.bit(seq); ok && w.overdue&bit == 0 {
		w.overdue |= bit
		w.scoreLoss()
	}
}

// suspect starts the loss test without a loss. It then lasts long enough to try every source port.
func (w *Window) suspect() {
	w.score = max(w.score, -probe.Flows*w.lossTest().answered)
}

// isTesting reports whether the loss test has begun and has no result yet.
func (w *Window) isTesting() bool { return w.score > 0 && w.state == probe.OK }

// isLosing reports whether the path is degraded by loss.
func (w *Window) isLosing() bool { return w.state == probe.Degraded && w.code != probe.CodeSlow }

// isInterrupted reports whether the path does not answer, or has not yet recovered from that.
func (w *Window) isInterrupted() bool {
	_, isOutage := w.outage()
	return w.state == probe.Failing || w.unanswered() > 0 && !w.isLate || w.isLosing() && isOutage
}

// isBeyondChance reports whether the path's losses count against it.
func (w *Window) isBeyondChance() bool {
	return w.score >= w.lossTest().threshold || w.state == probe.Failing || w.isLosing()
}

// unanswered returns how many probes after the newest answered one are lost or overdue.
func (w *Window) unanswered() int {
	return bits.OnesCount64(w.overdue & w.sinceAnswer())
}

// noteShare remembers how the path loses probes, which decides how many answers show a repair.
func (w *Window) noteShare() {
	_, isOutage := w.outage()
	_, losses, seen := w.tail(min(bits.OnesCount64(w.done&w.trouble()), verdictWindow))
	w.share, w.isRandom = uint8(16*losses/max(seen, 1)), !isOutage && w.bad == 0
}

// randomClean is how many answers in a row end random loss. At 20 %, chance makes them after one loss in 3,000.
const randomClean = 36

// cleanRun returns how many answers in a row end the trouble of a degraded path.
func (w *Window) cleanRun() int {
	switch {
	case w.isCostly && w.share >= 12:
		return outageRun
	case !w.isCostly && w.isRandom && w.share < 8 && w.code != probe.CodeSlow:
		return randomClean
	}
	return min(verdictWindow<<w.relapses, cleanMax)
}

// isRecovering reports whether a bad path has answered more probes in a row than its fault usually lets through.
func (w *Window) isRecovering() bool {
	back, isOutage := w.outage()
	switch {
	case w.state < probe.Degraded || w.unanswered() > 0 || w.slow > 0 || back == 0:
		return false
	case w.code == probe.CodeSlow:
		return w.brisk > 1
	}
	const missing = 3 // losses that the fault would have caused in this run
	return isOutage || back >= probe.Flows || back*int(w.share) >= missing*16
}

package probe

import "math/bits"

// BadFlows tells a dead flow from random loss. Sequence q went out on slot q mod 16; bit i of done
// says that the outcome of sequence last-i is known, bit i of lost that it was lost. A slot is bad
// when its two newest outcomes are lost. But a slot on which a loss was followed by an answer speaks
// for random loss, since a dead ECMP member loses every packet of its flows and none of the others:
// the result is 0 unless bad slots outnumber those four to one, and the good slots have two answers at least.
// Measured with random loss of 30 %, some 9 of 16 slots show a loss followed by an answer.
func BadFlows(done, lost uint64, last uint32) (slots uint16) {
	if lost&done == 0 {
		return 0
	}
	const ofSlot = 0x0001_0001_0001_0001
	mixed, answers := 0, 0
	for slot := range Flows {
		first := (int(last) - slot) & (Flows - 1)
		switch judgeFlow(done, lost, first) {
		case flowBad:
			slots |= 1 << slot
		case flowMixed:
			mixed++
		case flowGood:
			answers += bits.OnesCount64(done & (ofSlot << first))
		}
	}
	if answers < 2 || bits.OnesCount16(slots) < 4*mixed {
		return 0
	}
	return slots
}

type flowVerdict uint8

const (
	flowUnknown flowVerdict = iota
	flowGood
	flowBad
	flowMixed
)

// judgeFlow looks at the outcomes in bits first, first+16, …, newest first.
func judgeFlow(done, lost uint64, first int) flowVerdict {
	verdict, run, answered := flowUnknown, 0, false
	for i := first; i < 64; i += Flows {
		bit := uint64(1) << i
		switch {
		case done&bit == 0:
		case lost&bit == 0:
			if run == 0 {
				verdict = flowGood
			}
			answered = true
		case answered:
			return flowMixed
		default:
			run++
			if run >= 2 {
				verdict = flowBad
			}
		}
	}
	return verdict
}

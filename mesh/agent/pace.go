package agent

import "time"

// RowTimeout bounds one delivery with all its relays. The next row says everything anew.
const RowTimeout = 4 * time.Second

// Stagger returns the part of an interval that the agent with an ID waits once, between an eighth and all of it. Agents
// that start together, or see the same fault, would otherwise post in the same second from then on.
func Stagger(interval time.Duration, id uint64) time.Duration {
	const steps = 1021 // a prime, so that all bits of the ID count
	return interval - interval*7/8/steps*time.Duration(id%steps)
}

package mesh

import "time"

// RowInterval is how often an agent of a mesh of n nodes sends its row when nothing changes:
// clamp(1 s, n ÷ 20 s, 15 s), so that 5,000 nodes make some 670 rows a second at the server.
func RowInterval(nodes int) time.Duration {
	return min(max(time.Second, time.Duration(nodes)*time.Second/20), 15*time.Second)
}

// RowDebounce is how long a change waits for others before the row goes out.
const RowDebounce = 200 * time.Millisecond

// RowDelay is how long a change may wait for the update that tells of it, in a mesh of so many nodes.
func RowDelay(nodes int) time.Duration { return max(RowDebounce, calmFor(nodes)) }

// HeldEvidence is the least time between two readings that an agent sends to a server that holds evidence back. It is
// less than the pause between regular readings, so that no change of links waits for a second one.
const HeldEvidence = 25 * time.Second

// EvidenceInterval is the time between two readings that an agent sends to a server that holds evidence back, while its
// node keeps its links: all agents together send 50 a second.
func EvidenceInterval(nodes int) time.Duration {
	return max(HeldEvidence, time.Duration(Networks*nodes)*time.Second/50)
}

// AllTell is the largest mesh, in nodes, in which agents send at once what they read. In a larger one the server asks
// few of them, and who has had no answer yet keeps it to itself for HeldEvidence: when all agents start, ten thousand
// would send what a healthy node says.
const AllTell = 200

// PromptEvidence is within what time evidence counts as sent at once: it waits for a row, which may need a relay.
const PromptEvidence = 5 * time.Second

// calmFor is how long after one row the next change waits at least: half a second, so that a fault is told in time,
// and in a mesh of more than 500 nodes so long that all agents together make some 2,000 rows a second, up to 5 s.
func calmFor(nodes int) time.Duration {
	small := min(RowInterval(nodes)/5, 500*time.Millisecond)
	return max(small, min(time.Duration(nodes)*time.Millisecond, 5*time.Second))
}

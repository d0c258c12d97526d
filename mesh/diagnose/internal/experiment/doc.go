// Package experiment tests whether a counter of a node responds to probes. A node drops unrelated packets all day, so
// the growth of a counter proves nothing by itself.
//
// An experiment has 18 time slots. In a random six, an agent sends a burst on the failing path. In another six, a burst
// goes over a working path to the same node, and the rest are silent. The agents on both nodes record their counters in
// every slot. Two things can be read from that:
//
//   - response.go: how much a counter grows for each lost probe, with the standard error.
//   - marks.go: how often each probe enters a node's IP stack. Half of the probes carry the ECN codepoint ECT(1), which
//     the kernel counts before any netfilter hook: once for a plain packet, and once more when it leaves a tunnel.
//
// The Scheduler decides which experiments run, and keeps their results.
package experiment

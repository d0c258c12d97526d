// Package agent makes the decisions of one agent: whom it probes (Plan), what its updates say and when they are due
// (Measurements, Sender), which servers and relays get them (Servers, Plan.Relays), and when they carry evidence
// (Telling).
//
// It does no I/O, starts no goroutine and reads no clock. cmd/agent gives it sockets and goroutines, test/sim a
// simulated network, and test/load made-up results, so that all three follow the same rules.
package agent

package checks

import (
	"net/netip"
	"time"

	"netchecker/mesh/diagnose/internal/learnt"
)

// staleAddresses has, for each failing node or DNS pod, a hash of the address of the last canary that worked. Stale
// rules or records still have that address, so a canary that gets it again proves nothing.
type staleAddresses struct{ learnt.Table }

func hashOf(addr netip.Addr) uint32 { return uint32(learnt.IDOf(addr.String())) }

// pass records that a canary works, and reports whether that proves anything.
func (s *staleAddresses) pass(v *verdicts, subject string, addr netip.Addr, now time.Time) bool {
	id := learnt.IDOf(subject)
	if stale := s.Get(id); stale == hashOf(addr) {
		s.Set(id, stale, now)
		return false
	}
	s.Set(id, 0, now)
	v.set(subject, verdict{passed: addr, renewed: now})
	return true
}

// fail records that a canary does not work.
func (s *staleAddresses) fail(v *verdicts, subject string, next verdict) {
	id := learnt.IDOf(subject)
	stale := s.Get(id)
	if passed := (*v)[subject].passed; passed.IsValid() {
		stale = hashOf(passed)
	}
	if stale == hashOf(next.failed) {
		stale = 0
	}
	s.Set(id, stale, next.renewed)
	v.fail(subject, next)
}

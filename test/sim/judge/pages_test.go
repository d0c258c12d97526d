package judge

import (
	"slices"
	"sync"
	"testing"
)

// pageScore counts the seeds with one fault, and lists those that page more than once, or more than twice if the fault
// has spread.
type pageScore struct {
	mu     sync.Mutex
	played int
	noisy  []uint64
}

func (p *pageScore) add(s *script) {
	if s.breakages != 1 || s.known != nil {
		return
	}
	allowed := 1
	if s.hasSpread {
		allowed = 2
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.played++
	if len(s.pages) > allowed {
		p.noisy = append(p.noisy, s.seed)
	}
}

func (p *pageScore) report(t *testing.T) {
	slices.Sort(p.noisy)
	t.Logf("%d of %d seeds with one fault page too often: %v", len(p.noisy), p.played, p.noisy)
}

package judge

import (
	"slices"
	"strings"
	"sync"
	"testing"
)

// pageScore counts the seeds with one fault, and lists those that page more than once, or more than twice if the fault
// has spread.
type pageScore struct {
	mu     sync.Mutex
	played int
	noisy  []uint64
	// ofOneKey counts the noisy seeds whose alerts are those of one finding, after a pause or with another severity.
	ofOneKey int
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
	if len(s.pages) <= allowed {
		return
	}
	p.noisy = append(p.noisy, s.seed)
	key, _, _ := strings.Cut(s.pages[0], "{")
	if !slices.ContainsFunc(s.pages, func(page string) bool { return !strings.HasPrefix(page, key) }) {
		p.ofOneKey++
	}
}

func (p *pageScore) report(t *testing.T) {
	slices.Sort(p.noisy)
	t.Logf("%d of %d seeds with one fault page too often: %v", len(p.noisy), p.played, p.noisy)
	t.Logf("%d of these page for one finding only", p.ofOneKey)
}

// In these seeds a fault wanders over nodes (186, 950, 1130), pairs (248) or diagnoses (85), spreads to a node that
// flaps (1375), or comes and goes (1945). 1316 and 1543 are known to page for a loss as well: their paths go on losing
// probes while no candidate shows the outage, as they would with a second fault.
func TestJudge_AnUnsteadyFaultOpensNoFurtherFinding(t *testing.T) {
	seeds := []uint64{85, 186, 248, 950, 1130, 1316, 1375, 1543, 1945}
	var score pageScore
	t.Cleanup(func() {
		slices.Sort(score.noisy)
		if known := []uint64{1316, 1543}; !slices.Equal(score.noisy, known) {
			t.Errorf("the seeds %v page too often, want only %v", score.noisy, known)
		}
	})
	for _, seed := range seeds {
		playSeed(t, seed, &score)
	}
}

package gossip

import (
	"errors"
	"sync"
	"time"
)

const (
	// listPerMember and listPauseMost give the pause between two joins: 0.5 s with 100 members, 5 s from 1,000 on.
	listPerMember = 5 * time.Millisecond
	listPauseMost = 5 * time.Second
	// listBurst is how far joins may run ahead of that pace, so that small meshes never wait.
	listBurst = time.Second
)

func listPause(members int) time.Duration {
	return min(time.Duration(members)*listPerMember, listPauseMost)
}

var errNoBudget = errors.New("lists were exchanged too recently")

// listBudget paces joins, each of which sends and receives the list of all members. One list tells of everybody, so
// more of them at once tell little more. Without it, a member of 10,000 that missed 1,000, as in a rolling update, sent
// 72 MB a second (TestOneMemberOfTenThousand). Any goroutine may use it.
type listBudget struct {
	mu    sync.Mutex
	spent time.Time // until when
}

// wait returns how long it is until the next join may begin.
func (b *listBudget) wait(now time.Time) time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	return max(b.spent.Sub(now), listBurst) - listBurst
}

// spend pays for a join in a mesh of so many members, and reports whether it may begin.
func (b *listBudget) spend(members int, now time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	ahead := max(b.spent.Sub(now), 0)
	if ahead > listBurst {
		return false
	}
	b.spent = now.Add(ahead + listPause(members))
	return true
}

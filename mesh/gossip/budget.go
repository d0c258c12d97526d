package gossip

import (
	"errors"
	"math/rand/v2"
	"sync"
	"time"
)

// The traffic budget of an agent while a server distributes the roster (contacts.isServed), in bytes a second and
// bytes at once. Two agents then gossip less than 4 kB/s, of the 6 kB/s that probes leave of a node's 50.
const (
	newsRate, newsBurst = 1200, 64 << 10
	listRate, listBurst = 600, 64 << 10
)

const (
	// joinPerMember and joinPauseMost give the pause between two joins: 0.5 s with 100 members, 5 s from 1,000 on.
	joinPerMember = 5 * time.Millisecond
	joinPauseMost = 5 * time.Second
	// joinBurst is how far joins may run ahead of that pace, so that small meshes never wait.
	joinBurst = time.Second
)

func joinPause(members int) time.Duration {
	return min(time.Duration(members)*joinPerMember, joinPauseMost)
}

var errNoBudget = errors.New("lists were exchanged too recently")

// joinPace spaces all joins, each of which sends and receives the list of all members. One list covers every member,
// so more of them at once add little. Any goroutine may use it.
type joinPace struct {
	mu    sync.Mutex
	spent time.Time // until when
}

// wait returns how long it is until the next join may begin.
func (p *joinPace) wait(now time.Time) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return max(p.spent.Sub(now), joinBurst) - joinBurst
}

// spend pays for a join in a mesh of so many members, and reports whether it may begin.
func (p *joinPace) spend(members int, now time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	ahead := max(p.spent.Sub(now), 0)
	if ahead > joinBurst {
		return false
	}
	p.spent = now.Add(ahead + joinPause(members))
	return true
}

// listBudget is a token bucket for exchanges of lists. An exchange that is larger than the burst has to be saved up
// for, so the bucket's size follows the mesh. Any goroutine may use it.
type listBudget struct {
	// rate is up to a third below listRate, or members that started together would all have saved enough together.
	rate float64

	mu     sync.Mutex
	tokens float64
	at     time.Time
}

func newListBudget(now time.Time) *listBudget {
	return &listBudget{rate: listRate * (1 - rand.Float64()/3), tokens: listBurst, at: now}
}

// has reports whether so many bytes could be spent.
func (b *listBudget) has(bytes int, now time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.refill(bytes, now)
}

// spend takes so many bytes if there are enough.
func (b *listBudget) spend(bytes int, now time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.refill(bytes, now) {
		return false
	}
	b.tokens -= float64(bytes)
	return true
}

// refill reports whether the bucket holds so many bytes by now. The caller holds mu.
func (b *listBudget) refill(bytes int, now time.Time) bool {
	if now.After(b.at) {
		b.tokens = min(b.tokens+now.Sub(b.at).Seconds()*b.rate, float64(max(listBurst, bytes)))
		b.at = now
	}
	return b.tokens >= float64(bytes)
}

package judge

import (
	"testing"
	"testing/synctest"
	"time"
)

// These scripts are fixed, since few seeds or none compose them.
func TestJudge_Scenes(t *testing.T) {
	const sixNodes = 7 // the seed of the cluster
	deadAPIServer := damage{name: "API server", requests: "apiserver-"}
	for name, compose := range map[string]func(*script){
		"short outages of an accepted slow service": func(s *script) {
			s.acceptSlow(deadAPIServer.requests)
			s.recur(deadAPIServer, s.inService, 10*time.Second, 15*time.Second)
		},
		"outages that an accepted slow service interrupts": func(s *script) {
			s.acceptSlow(deadAPIServer.requests)
			s.recur(deadAPIServer, s.inService, 25*time.Second, 5*time.Second)
		},
		"findings that close before a scrape": func(s *script) {
			f, turn := s.recur(deadTunnel, nil, 8*time.Second, 47*time.Second), 0
			s.every(55*time.Second, func() {
				f.moveTo(s.inService[1+turn%5])
				turn++
			})
		},
		"dead DNS on a starved node": func(s *script) {
			node := s.inService[1]
			s.every(8*time.Second, func() { s.Migrate(node, 2500*time.Millisecond) })
			s.addFault(deadDNS, node)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				s := newScript(t, sixNodes)
				s.hasFault = true
				s.longestGap = 0
				compose(s)
				s.lastFor(s.judgedFrom + alertWithin + time.Minute)
				s.play()
			})
		})
	}
}

func (s *script) acceptSlow(names string) {
	s.known = s.addFault(damage{delayed: names}, s.inService[1])
	s.acceptAfter(0)
}

// recur adds a fault that comes and goes once the operator has finished accepting.
func (s *script) recur(d damage, nodes []int, on, off time.Duration) *fault {
	f := s.addFault(d, nodes...)
	f.isPaused = true
	s.After(s.judgedFrom, func() { s.alternate(f, on, off) })
	return f
}

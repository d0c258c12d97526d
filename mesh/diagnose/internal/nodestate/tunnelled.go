package nodestate

import "netchecker/probe/evidence"

// PodsAreTunnelled says whether most healthy nodes send to the pods of others by a tunnel. It leaves out a snapshot
// without look-ups: an agent's first one knows no peers, and so lacks the routes to them.
func (c *Comparison) PodsAreTunnelled() Answer {
	answer, _, _ := Usual(c, func(n int, s *evidence.Snapshot) (Answer, bool) {
		if s == nil || len(s.Lookups) == 0 {
			return Either, false
		}
		name, isKnown := c.tunnelAt(n, s)
		if name == "" {
			return No, isKnown
		}
		return Yes, isKnown
	})
	return answer
}

//go:build load

package attack

import (
	"fmt"
	"testing"
)

// TestBytesIdleConnectionsToAnAgentStopNoProbe holds more connections to one agent than it takes, idle ones,
// some that never end their headers and some whose body never comes. The others' tcp probes must go on.
func TestBytesIdleConnectionsToAnAgentStopNoProbe(t *testing.T) {
	s := startServer(t, "secret", seeds()...)
	startAgents(t, "secret", s)
	allOK(t, s)
	probes := func(agent int) (answered, lost float64) {
		_, page := fetch("http://" + agentAt(agent) + "/metrics?detail=full")
		return series(page, `netchecker_agent_probes_answered_total{probe="tcp"}`),
			series(page, `netchecker_agent_probes_lost_total{probe="tcp"}`)
	}
	const attacked = 1
	for i, begin := range []string{
		"", "POST /probe HTTP/1.1\r\nHost: x\r\n",
		"POST /relay?name=a HTTP/1.1\r\nHost: x\r\nContent-Length: 8000\r\n\r\n",
		"POST /probe HTTP/1.1\r\nHost: x\r\nContent-Length: 8000\r\n\r\n",
	} {
		flood(t, agentAt(attacked), stranger(i), 300, begin)
	}
	peers := []int{0, 2, 3}
	var answered, lost [4]float64
	for _, peer := range peers {
		answered[peer], lost[peer] = probes(peer)
	}
	for _, peer := range peers {
		await(t, "tcp probes go on", func() (bool, string) {
			now, _ := probes(peer)
			return now >= answered[peer]+3*5, fmt.Sprintf("%.0f more are answered", now-answered[peer])
		})
		if _, now := probes(peer); now > lost[peer] {
			t.Errorf("agent %d lost %.0f tcp probes", peer, now-lost[peer])
		}
	}
	if status, text := fetch("http://" + agentAt(attacked) + "/metrics"); status != 200 {
		t.Errorf("the attacked agent's metrics: %d %s", status, text)
	}
}

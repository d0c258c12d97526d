//go:build load

package attack

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"netchecker/api/wire"
	"netchecker/probe"
)

// TestBytesMadeUpReportsFillNoMemory reports for 6,000 agents that do not exist, each time with 64 probes and as
// much text as a report may have, where reports need no proof.
func TestBytesMadeUpReportsFillNoMemory(t *testing.T) {
	s := startServer(t, "none", seeds()...)
	startAgents(t, "none", s)
	allOK(t, s)
	before, _ := s.resident(t)
	dialer := &net.Dialer{LocalAddr: net.TCPAddrFromAddrPort(netip.AddrPortFrom(stranger(0), 0))}
	client := &http.Client{Timeout: 30 * time.Second, Transport: &http.Transport{DialContext: dialer.DialContext}}
	defer client.CloseIdleConnections()
	r := wire.Report{ReportInterval: 60, LookupHost: map[string][]string{"x": {strings.Repeat("y", 90_000)}}}
	for i := range 64 {
		r.NetworkProbes = append(r.NetworkProbes, probe.HTTPResult{URL: fmt.Sprint("http://", i), ConnectionResult: 1,
			HTTPCode: 200})
	}
	answers := map[int]int{}
	for i := range 6000 {
		r.PodName, r.NodeName = fmt.Sprint("made-up-", i), fmt.Sprint("made-up-", i)
		body, err := json.Marshal(&r)
		if err != nil {
			t.Fatal(err)
		}
		resp, err := client.Post(s.url+"/api/v1/agents/"+r.PodName, "application/json", strings.NewReader(string(body)))
		if err != nil {
			t.Fatal(err)
		}
		io.Copy(io.Discard, resp.Body)
		resp.Body.Close()
		answers[resp.StatusCode]++
	}
	agentsGoOn(t, s, 2)
	_, page := fetch(s.url + "/metrics")
	now, most := s.resident(t)
	t.Logf("answers %v: the server's memory is %d MiB, was at most %d MiB, before %d MiB; its metrics are %d MB",
		answers, now>>20, most>>20, before>>20, len(page)/1e6)
	if most-before > 300<<20 || len(page) > 40e6 {
		t.Errorf("the server's memory grew from %d to %d MiB, its metrics to %d MB", before>>20, most>>20,
			len(page)/1e6)
	}
}

package service

import (
	"net"
	"strings"
	"testing"

	"netchecker/probe"
)

// timeServer answers with what change makes of a good answer.
func timeServer(t *testing.T, change func(answer []byte)) (address string) {
	t.Helper()
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	go func() {
		for packet := make([]byte, 512); ; {
			n, from, err := conn.ReadFrom(packet)
			if err != nil {
				return
			}
			if n != ntpBytes || packet[0] != ntpQuery {
				continue
			}
			answer := make([]byte, ntpBytes)
			answer[0], answer[ntpStratum] = 4<<3|ntpServer, 2
			copy(answer[ntpOrigin:], packet[ntpTransmit:])
			change(answer)
			conn.WriteTo(answer, from)
		}
	}()
	return conn.LocalAddr().String()
}

// kiss turns an answer into a kiss-o'-death packet. Servers set the leap bits in those, too.
func kiss(code string) func(answer []byte) {
	return func(answer []byte) {
		answer[0] |= ntpLeap
		answer[ntpStratum] = 0
		copy(answer[ntpKissCode:], code)
	}
}

func TestATimeServerIsAsked(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change func(answer []byte)
		state  probe.State
		detail string
	}{
		"a good one":              {func([]byte) {}, probe.OK, ""},
		"one that limits":         {kiss("RATE"), probe.Unknown, "RATE"},
		"one that refuses":        {kiss("DENY"), probe.Failing, "refused: DENY"},
		"one that restricts":      {kiss("RSTR"), probe.Failing, "refused: RSTR"},
		"unsynchronised chrony":   {kiss(""), probe.Failing, "its clock is not synchronised"},
		"unsynchronised ntpd":     {kiss("INIT"), probe.Failing, "its clock is not synchronised"},
		"stratum 16":              {func(a []byte) { a[ntpStratum] = 16 }, probe.Failing, "not synchronised"},
		"stratum 0 alone":         {func(a []byte) { a[ntpStratum] = 0 }, probe.Failing, "stratum 0"},
		"a leap second ahead":     {func(a []byte) { a[0] |= 1 << 6 }, probe.OK, ""},
		"a source at 82.65.84.69": {func(a []byte) { copy(a[ntpKissCode:], "RATE") }, probe.OK, ""},
		"one without a time":      {func(a []byte) { a[0] |= ntpLeap }, probe.Failing, "its clock is not synchronised"},
		"somebody else's answers": {func(a []byte) { a[ntpOrigin]++ }, probe.Failing, ""},
	} {
		targets, err := Parse("time=ntp://" + timeServer(t, c.change))
		if err != nil {
			t.Fatal(err)
		}
		if got := Probe(t.Context(), targets[0]); got.State != c.state || !strings.Contains(got.Detail, c.detail) {
			t.Errorf("%s: %+v, want %v %q", name, got, c.state, c.detail)
		}
	}
	if targets, err := Parse("time=ntp://time.example.org"); err != nil ||
		targets[0].Address != "time.example.org:123" {
		t.Errorf("without a port: %+v, %v", targets, err)
	}
	for _, bad := range []string{"time=ntp://", "time=ntp://a:b", "time=ntp://a/b"} {
		if _, err := Parse(bad); err == nil {
			t.Errorf("%s is taken", bad)
		}
	}
}

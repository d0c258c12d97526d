package wire

import (
	"encoding/json"
	"strings"
	"testing"

	"netchecker/mesh"
)

func FuzzDecodeReport(f *testing.F) {
	f.Add("a",
		[]byte(`{"podname":"a","nodename":"n1","report_interval":60,"uptime":7,"hostdate":"2026-01-01T00:00:00Z"}`))
	f.Add("a", []byte(`{"network_probes":[{"Total":9223372036854}],"hostdate":"9999-12-31T23:59:59-23:59"}`))
	f.Add("a", []byte(`{"ips":{"e":null},"report_interval":-1}`))
	f.Fuzz(func(t *testing.T, name string, body []byte) {
		r, err := DecodeReport(name, body)
		if err != nil {
			return
		}
		if i := r.Interval(); i <= 0 || r.PodName != name {
			t.Errorf("interval %v, pod %q", i, r.PodName)
		}
		out, err := json.Marshal(r) // stores and answers encode what was taken
		if err != nil {
			t.Fatal(err)
		}
		if mesh.CheckName("", name) != nil {
			return
		}
		if _, err := DecodeReport(name, out); err != nil {
			t.Errorf("what was taken does not come back: %v", err)
		}
	})
}

func FuzzParseSignature(f *testing.F) {
	f.Add(NewKeys([]byte("k")).Sign(ForRow, "a", 1, 2, []byte("x")).String())
	f.Add("v1 1 2 00")
	f.Add("v1 1 2 " + strings.Repeat("00", 32) + " node1/pod uid")
	f.Add("v1 18446744073709551616 0 ")
	f.Fuzz(func(t *testing.T, text string) {
		s, err := ParseSignature(text)
		if err != nil {
			return
		}
		if again, err := ParseSignature(s.String()); err != nil || again != s {
			t.Errorf("%q: %v", text, err)
		}
	})
}

func FuzzParseVia(f *testing.F) {
	f.Add(SignVia(NewKeys([]byte("k")), mesh.Key{Node: "n1", Network: mesh.Host}, "s", nil).String())
	f.Add("n/pod v1 0 0 ")
	f.Fuzz(func(t *testing.T, text string) {
		v, err := ParseVia(text)
		if err != nil {
			return
		}
		if again, err := ParseVia(v.String()); err != nil || again != v {
			t.Errorf("%q: %v", text, err)
		}
	})
}

func FuzzRosterAgent(f *testing.F) {
	f.Add([]byte(`{"name":"a","node":"n","network":"pod","ipv4":"10.0.0.1","probe_port":8095,"gossip_port":8096,` +
		`"boot":"7"}`))
	f.Fuzz(func(t *testing.T, body []byte) {
		var r RosterAgent
		if json.Unmarshal(body, &r) != nil {
			return
		}
		if a, err := r.Agent(); err == nil && a.Check() != nil {
			t.Errorf("%+v passed", a)
		}
	})
}

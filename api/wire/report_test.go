package wire

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"runtime"
	"strings"
	"testing"
	"time"
)

// TestNoReportUnpacksToMuchMore sends lists whose members are three bytes each.
func TestNoReportUnpacksToMuchMore(t *testing.T) {
	for _, c := range [][3]string{
		{`"network_probes":[%]`, `{}`, "are allowed"},
		{`"network_probes":[%]`, `0`, "cannot unmarshal"},
		{`"nslookup":{"a":[%]}`, `""`, "are allowed"},
		{`"nslookup":{"a":[%]}`, `0`, "are allowed"},
		{`"ips":{%}`, `"":[]`, "are allowed"},
	} {
		list, part, says := c[0], c[1], c[2]
		many := strings.Repeat(part+",", MaxReport/len(part+",")-30) + part
		body := `{"report_interval":1,"podname":"a",` + strings.Replace(list, "%", many, 1) + "}"
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := DecodeReport("a", []byte(body))
		runtime.ReadMemStats(&after)
		if err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v", list, err)
		}
		if took := after.TotalAlloc - before.TotalAlloc; took > 8*MaxReport {
			t.Errorf("%s: a body of %d bytes took %d", list, len(body), took)
		}
	}
}

// TestReportsFit has a name with as many addresses as DNS answers can hold, and an interface with those of all
// Services.
func TestReportsFit(t *testing.T) {
	addresses := func(first string, n int) (out []string) {
		for a := netip.MustParseAddr(first); len(out) < n; a = a.Next() {
			out = append(out, a.String())
		}
		return out
	}
	many := append(addresses("192.0.2.1", 4000), addresses("2001:db8:ffff:ffff:ffff:ffff:ffff:1", 2300)...)
	r := &Report{PodName: "a", LookupHost: map[string][]string{"example.org": many, "server": {"10.0.0.1"}},
		IPs: map[string][]string{"kube-ipvs0": addresses("10.96.0.1", 6000), "eth0": {"10.0.0.2/24"}}}
	taken := func() error {
		body, err := json.Marshal(r)
		if err == nil {
			_, err = DecodeReport("a", body)
		}
		return err
	}
	if taken() == nil {
		t.Error("the report is not too large: the test tests nothing")
	}
	r.Fit()
	if err := taken(); err != nil {
		t.Error(err)
	}
	if len(r.LookupHost["example.org"]) < 500 || len(r.LookupHost["server"]) != 1 || len(r.IPs["eth0"]) != 1 {
		t.Errorf("%d, %d and %d addresses left", len(r.LookupHost["example.org"]), len(r.LookupHost["server"]),
			len(r.IPs["eth0"]))
	}
}

func TestDecodeReport_TextAsSaved(t *testing.T) {
	report := func(date string) []byte {
		return []byte("\ufeff" + `{"report_interval":5,"podname":"a","hostdate":"` + date +
			`","network_probes":[{"URL":"http://a/\u001b[2J"}]}`)
	}
	for _, date := range []string{"2026-12-26T17:00:00Z", "2026-12-26 17:00:00Z", "2026-12-26 18:00:00 +0100 CET"} {
		r, err := DecodeReport("a", report(date))
		if err != nil || !r.HostDate.Equal(time.Date(2026, 12, 26, 17, 0, 0, 0, time.UTC)) {
			t.Fatalf("%s: got %+v, %v", date, r, err)
		}
		if url := r.Series()[0].URL; url != "http://a/\ufffd[2J" {
			t.Errorf("label %q", url)
		}
	}
	for _, date := range []string{"2026-12-26 17:00:00", "5m", "soon"} {
		if _, err := DecodeReport("a", report(date)); err == nil || !strings.Contains(err.Error(), `hostdate "`+date) {
			t.Errorf("%s: %v", date, err)
		}
	}
}

func TestDecodeReport_ReplacesControls(t *testing.T) {
	const body = `{"report_interval":5,"podname":"a","network_probes":[{"URL":"@"}],` +
		`"nslookup":{"@":["@"]},"ips":{"@":["@"]}}`
	for _, control := range []string{`\u001b`, `\u007f`, `\u009b`, `\u061c`, `\u2028`, `\u202e`, `\u2066`} {
		r, err := DecodeReport("a", []byte(strings.ReplaceAll(body, "@", "ü"+control)))
		if err != nil {
			t.Fatal(err)
		}
		got := fmt.Sprintln(r.NetworkProbes[0].URL, r.Series()[0].URL, r.LookupHost, r.IPs)
		if want := strings.ReplaceAll("@ @ map[@:[@]] map[@:[@]]\n", "@", "ü\ufffd"); got != want {
			t.Errorf("%s: got %q, want %q", control, got, want)
		}
	}
}

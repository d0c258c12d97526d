package read

import (
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"netchecker/probe/evidence"
)

// oldProc gives the test's thread a /proc without thread-self, as before Linux 3.17. Its self/net holds the files of
// the test's network namespace after edit, which returns "" to leave a file out.
func oldProc(t *testing.T, edit func(name, text string) string) {
	t.Helper()
	router(t)
	files := map[string]string{}
	for _, name := range []string{"snmp", "netstat", "snmp6", "udp", "udp6"} {
		data, err := os.ReadFile("/proc/thread-self/net/" + name)
		if err != nil {
			t.Fatal(err)
		}
		files[name] = edit(name, string(data))
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(unix.Unshare(unix.CLONE_NEWNS))
	must(unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""))
	must(unix.Mount("tmpfs", "/proc", "tmpfs", 0, ""))
	must(os.MkdirAll("/proc/self/net", 0o755))
	for name, text := range files {
		if text != "" {
			must(os.WriteFile(filepath.Join("/proc/self/net", name), []byte(text), 0o644))
		}
	}
}

func TestRead_WithoutThreadSelf(t *testing.T) {
	oldProc(t, func(_, text string) string { return text })
	s := readOnce(t, evidence.Interest{})
	if !s.Counters[evidence.IPInReceives].Known || len(s.Missing) > 0 {
		t.Errorf("Ip.InReceives is %+v, missing %v", s.Counters[evidence.IPInReceives], s.Missing)
	}
}

func TestRead_ReportsWhatTheKernelLacks(t *testing.T) {
	for _, c := range []struct{ file, counter, part, why string }{
		{file: "snmp", part: "counters", why: "net/snmp"},
		{file: "netstat", part: "counters", why: "net/netstat"},
		{file: "udp", part: "listeners", why: "net/udp"},
		{counter: "TCPSynRetrans", part: "counters", why: "the kernel lacks TcpExt.TCPSynRetrans"},
		{file: "snmp6"}, // no IPv6
		{file: "udp6"},
	} {
		t.Run(c.file+c.counter, func(t *testing.T) {
			oldProc(t, func(name, text string) string {
				switch {
				case name == c.file:
					return ""
				case c.counter != "":
					return strings.ReplaceAll(text, c.counter, "Other")
				}
				return text
			})
			got := readOnce(t, evidence.Interest{}).Missing
			isIt := func(m evidence.Missing) bool { return m.Part == c.part && strings.Contains(m.Why, c.why) }
			if len(got) > 1 || (len(got) == 1) != (c.part != "") || c.part != "" && !slices.ContainsFunc(got, isIt) {
				t.Errorf("missing %v, want %q: %q", got, c.part, c.why)
			}
		})
	}
}

func TestAnswers_IncompleteLinksAreNoMissingRoute(t *testing.T) {
	router(t)
	addr := netip.MustParseAddr
	questions := []evidence.Question{
		{Destination: addr("10.244.3.2"), Source: addr("10.244.1.2")},
		{Destination: addr("10.244.3.2"), Source: addr("192.0.2.1")},
		{Destination: addr("10.244.1.2"), Source: addr("10.244.3.2"), Incoming: "lan0"},
	}
	r := &reading{stop: soon(), limits: patient, wanted: want(evidence.Interest{Questions: questions})}
	r.missing("links", errTime)
	r.routing(map[int]*device{})
	if len(r.Answers) != len(questions) {
		t.Fatalf("answers %v, missing %v", r.Answers, r.Missing)
	}
	for _, q := range questions {
		if a := r.Answer(q); a != nil {
			t.Errorf("the snapshot offers %q", a)
		}
	}
}

// Kernels without RTM_F_FIB_MATCH answer with the destination itself in place of the route.
func TestMatchRoutes_ReplacesTheDestinationByItsRoute(t *testing.T) {
	t.Parallel()
	prefix := netip.MustParsePrefix
	routes := evidence.Routes{
		{Dst: prefix("0.0.0.0/0"), Dev: "eth0", Table: evidence.MainTable, Proto: 16},
		{Dst: prefix("10.244.3.0/24"), Dev: "flannel.1", Table: evidence.MainTable, Proto: 3},
		{Dst: prefix("10.244.1.2/32"), Dev: "cali1", Table: evidence.MainTable, Proto: 3},
	}
	for _, c := range []struct {
		dst, dev string
		want     netip.Prefix
	}{
		{"10.244.3.2", "flannel.1", prefix("10.244.3.0/24")},
		{"10.244.4.2", "eth0", prefix("0.0.0.0/0")},
		{"10.244.1.2", "cali1", prefix("10.244.1.2/32")},
		{"10.244.4.2", "eth1", netip.Prefix{}}, // by a table that the kernel does not name
	} {
		dst := netip.MustParseAddr(c.dst)
		answers := []evidence.Answer{{Question: evidence.Question{Destination: dst}, Dev: c.dev,
			Type: evidence.RouteUnicast, Table: evidence.MainTable, Match: netip.PrefixFrom(dst, 32)}}
		if matchRoutes(answers, routes); answers[0].Match != c.want {
			t.Errorf("%s by %s matches %v, want %v", c.dst, c.dev, answers[0].Match, c.want)
		}
	}
}

func TestRetryDump_RepeatsInterruptedDumps(t *testing.T) {
	t.Parallel()
	for interruptions, want := range map[int]int{0: 1, 3: 4, 1000: dumpTries} {
		calls := 0
		got, err := retryDump(func() ([]int, error) {
			if calls++; calls <= interruptions {
				return []int{calls}, netlink.ErrDumpInterrupted
			}
			return []int{calls}, nil
		})
		if err != nil || !slices.Equal(got, []int{want}) {
			t.Errorf("%d interruptions: %v, %v, want the result of call %d", interruptions, got, err, want)
		}
	}
}

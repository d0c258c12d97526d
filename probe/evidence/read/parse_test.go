package read

import (
	"encoding/binary"
	"net/netip"
	"os"
	"testing"

	"golang.org/x/sys/unix"

	"netchecker/probe/evidence"
	"netchecker/probe/evidence/firewall"
)

const (
	snmpText = `Ip: Forwarding DefaultTTL InReceives InHdrErrors InAddrErrors ForwDatagrams
Ip: 1 64 1000 1 2 300
Tcp: RtoAlgorithm MaxConn RetransSegs
Tcp: 1 -1 7
`
	snmp6Text = "Ip6InReceives                   \t518\nUdp6NoPorts   \t3\nIcmp6OutType133\t1\n"
	statText  = "entries  clashres found new invalid drop early_drop\n00000010  00000000 0000000a 00000000 " +
		"00000001 00000011 00000001\n00000010  00000000 00000001 00000000 00000000 00000001 00000000\n"
	softnetText = "0000000a 00000001 00000002 00000000\n00000005 00000001 00000000 00000000\n"
	udpText     = "   sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout " +
		"inode ref pointer drops\n 1234: 00000000:2118 00000000:0000 07 00000000:00000100 00:00000000 00000000     " +
		"0        0 1 2 0 12\n 1235: 030200C0:1F9F 00000000:0000 07 00000000:00000000 00:00000000 00000000     " +
		"0        0 1 2 0 0\n"
	tcp6Text = "  sl  local_address remote_address st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout " +
		"inode\n   0: 00000000000000000000000000000000:1F9F 00000000000000000000000000000000:0000 " +
		"0A 00000000:00000002 00:00000000 00000000 0 0 1 1 0 100 0 0 10 0\n" +
		"   1: 0000000000000000FFFF0000030200C0:1F9F 00000000000000000000000000000000:0000 01 00000000:00000000 " +
		"00:00000000 00000000 0 0 1 1 0 100 0 0 10 0\n"
	wantedPort   = 0x1F9F
	overlayPort8 = 0x2118
)

func TestCountersAreFoundByTheirNames(t *testing.T) {
	var c counts
	parseTwoLines(snmpText, &c)
	parseOneLine(snmp6Text, nameOfIPv6, &c)
	parseOneLine("XfrmInError             \t1\nXfrmInNoStates          \t12\n", nameOfXfrm, &c)
	parseColumns(statText, "conntrack.", &c)
	parseSoftnet(softnetText, &c)
	for counter, want := range map[evidence.Counter]uint64{
		evidence.IPInReceives: 1000, evidence.IPInAddrErrors: 2, evidence.IPForwarded: 300, evidence.TCPRetransSegs: 7,
		evidence.IP6InReceives: 518,
		evidence.UDP6NoPorts:   3, evidence.ConntrackDrop: 18, evidence.ConntrackFound: 11,
		evidence.ConntrackEarlyDrop: 1,
		evidence.SoftnetProcessed:   15, evidence.SoftnetDropped: 2, evidence.SoftnetSqueezed: 2,
		evidence.XfrmInNoStates: 12,
	} {
		if got := c[counter]; got != (evidence.Count{Total: want, Known: true}) {
			t.Errorf("%v = %+v, want %d", counter, got, want)
		}
	}
	if c[evidence.IPOutNoRoutes].Known || c[evidence.ConntrackInsertFailed].Known {
		t.Error("a counter that is not there is known")
	}
}

// This kernel has every counter that we know by name, but those of the first namespace and of
// modules that are not loaded.
func TestCounterNamesAreTheKernels(t *testing.T) {
	c, err := readCounters(soon())
	if err != nil {
		t.Fatal(err)
	}
	optional := map[string]string{
		"conntrack.found": "stat/nf_conntrack", "Ip6.InReceives": "snmp6", "arp_cache.table_fulls": "stat/arp_cache",
		"ndisc_cache.table_fulls": "stat/ndisc_cache",
	}
	for name, file := range optional {
		if _, err := os.Stat(procNet() + file); err == nil && !c[counterByName[name]].Known {
			t.Errorf("%s is not in %s", name, file)
		}
	}
	for i := range evidence.Counter(evidence.IP6InReceives) {
		if !c[i].Known {
			t.Errorf("%v was not found", i)
		}
	}
}

func TestListenersAreThoseOfWantedPorts(t *testing.T) {
	ports := map[uint16]bool{wantedPort: true, overlayPort8: true}
	got := appendListeners(nil, []byte(udpText), "udp", ports)
	got = appendListeners(got, []byte(tcp6Text), "tcp", ports)
	want := []evidence.Listener{
		{Proto: "udp", Addr: netip.IPv4Unspecified(), Port: 8472, Queued: 256, Dropped: 12},
		{Proto: "udp", Addr: netip.MustParseAddr("192.0.2.3"), Port: 8095},
		{Proto: "tcp", Addr: netip.IPv6Unspecified(), Port: 8095, Queued: 2},
	}
	if binary.NativeEndian.Uint16([]byte{1, 0}) != 1 {
		t.Skip("the texts are those of a little-endian machine")
	}
	if len(got) != len(want) {
		t.Fatalf("listeners %+v, want %+v", got, want)
	}
	for i := range want {
		if got[i] != want[i] {
			t.Errorf("listener %+v, want %+v", got[i], want[i])
		}
	}
}

func TestSysctlPathsKeepTheDotsOfLinks(t *testing.T) {
	for name, want := range map[string]string{
		"net.ipv4.ip_forward":                 "/proc/sys/net/ipv4/ip_forward",
		"net.ipv4.conf.flannel/1.rp_filter":   "/proc/sys/net/ipv4/conf/flannel.1/rp_filter",
		"net.ipv4.neigh.default.gc_thresh3":   "/proc/sys/net/ipv4/neigh/default/gc_thresh3",
		"net.bridge.bridge-nf-call-ip6tables": "/proc/sys/net/bridge/bridge-nf-call-ip6tables",
	} {
		if got := sysctlPath(name); got != want {
			t.Errorf("%s is %s, want %s", name, got, want)
		}
	}
}

func TestInterestCoversPrefixesOfItsAddresses(t *testing.T) {
	w := want(evidence.Interest{
		Self: []netip.Addr{netip.MustParseAddr("10.244.1.2"), netip.MustParseAddr("fd00::1")},
		Peers: []netip.Addr{
			netip.MustParseAddr("10.244.3.2"), netip.MustParseAddr("::ffff:192.0.2.3"),
			netip.MustParseAddr("fd00::3%eth0"), {},
		},
	})
	for text, want := range map[string][2]bool{
		"10.244.3.0/24": {true, true}, "10.244.1.0/24": {true, false}, "10.244.2.0/24": {false, false},
		"192.0.2.3/32":   {true, true},
		"192.0.2.128/25": {false, false}, "fd00::/64": {true, true}, "fd00::1/128": {true, false},
		"0.0.0.0/0": {true, true}, "fe80::/64": {false, false},
		"10.244.3.2/25": {true, true},
	} {
		p := netip.MustParsePrefix(text)
		if got := [2]bool{w.covers(p), w.coversPeer(p)}; got != want {
			t.Errorf("%s covers one, a peer: %v, want %v", text, got, want)
		}
	}
}

func TestWhatACardHasNoRoomForCountsAsErrors(t *testing.T) {
	stats := make([]byte, 24*8)
	for at, n := range map[int]uint64{0: 1000, 32: 3, 48: 5, statsMissed: 40} { // packets, errors and drops received
		binary.NativeEndian.PutUint64(stats[at:], n)
	}
	got := parseLink(attribute(make([]byte, ifInfoSize), unix.IFLA_STATS64, stats)).RX
	if want := (evidence.Traffic{Packets: 1000, Errors: 43, Dropped: 5}); got != want {
		t.Errorf("received %+v, want %+v", got, want)
	}
}

func FuzzProcTexts(f *testing.F) {
	for _, text := range []string{
		snmpText, snmp6Text, statText, softnetText, udpText, tcp6Text, "", "\n", ":", "Ip:\nIp:",
	} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var c counts
		text := string(b)
		parseTwoLines(text, &c)
		parseOneLine(text, nameOfIPv6, &c)
		parseOneLine(text, nameOfXfrm, &c)
		parseColumns(text, "conntrack.", &c)
		parseSoftnet(text, &c)
		for _, proto := range []string{"udp", "tcp"} {
			got := appendListeners(nil, b, proto, map[uint16]bool{8472: true, 8095: true})
			if len(got) > evidence.MaxListeners+1 {
				t.Errorf("%d listeners", len(got))
			}
		}
	})
}

var expressionNames = map[string]bool{
	"meta": true, "ct": true, "payload": true, "bitwise": true, "cmp": true, "range": true, "immediate": true,
	"reject": true, "counter": true, "match": true, "target": true, "lookup": true,
}

func FuzzNetlinkMessages(f *testing.F) {
	links := map[int]*device{2: {Link: evidence.Link{Name: "eth0", Index: 2}}}
	f.Add([]byte{2, 24, 0, 0, 254, 3, 0, 1, 0, 0, 0, 0, 8, 0, 1, 0, 10, 244, 3, 0, 8, 0, 4, 0, 2, 0, 0, 0})
	f.Add([]byte{
		7, 0, 0, 0, 2, 0, 0, 0, 0x80, 0, 2, 0, 10, 0, 2, 0, 0xee, 0xee, 0, 0, 0, 3, 0, 0, 8, 0, 1, 0, 192, 0, 2, 3,
	})
	f.Fuzz(func(t *testing.T, b []byte) {
		w := want(evidence.Interest{Peers: []netip.Addr{netip.MustParseAddr("10.244.3.2")}})
		parseLink(b)
		parseAddr(b)
		parseNeighbor(b)
		if len(b) >= ruleHeadSize {
			parseRule(b)
		}
		if routeConcerns(b, w) {
			appendRoute(nil, b, links)
		}
		parseChain(append([]byte{2, 0, 0, 0}, b...))
		_, rule, list := parseRuleMessage(append([]byte{2, 0, 0, 0}, b...))
		reader := conditionReader{elements: func(string) ([]element, bool) { return parseElements(b, true), true }}
		reader.read(list)
		for _, name := range []string{"tcp", "udp", "icmp", "conntrack", "state", "multiport", "addrtype"} {
			rule.Conditions = append(rule.Conditions, xtMatch([]byte(name), uint32(len(b)%4), b)...)
		}
		for field := range firewall.PacketType {
			for offset := range 26 {
				for _, mask := range [][]byte{nil, b[:len(b)/2]} {
					o := operand{field: field, offset: offset, size: len(b), mask: mask}
					rule.Conditions = append(rule.Conditions, o.within(offset%2 == 0, firewall.Exactly(b...)))
				}
			}
		}
		for name := range expressionNames {
			reader.load(name, b)
			reader.test(name, b)
		}
		rule.Conditions = append(rule.Conditions, reader.conditions...)
		summarize("ip", &rule)
		xtTarget([]byte("SNAT"), uint32(len(b)%3), b)
		(&legacyTable{legacyFamily: legacyFamilies[0], entries: b, hooks: map[int]string{0: "input"}}).parse()
		interrupted := false
		c := &netlinkConn{seq: 1}
		c.answers(b, &interrupted, func(uint16, []byte) {})
	})
}

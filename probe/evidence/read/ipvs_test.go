package read

import (
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"netchecker/probe/evidence"
)

const (
	ipvsHeader = `IP Virtual Server version 1.2.1 (size=4096)
Prot LocalAddress:Port Scheduler Flags
  -> RemoteAddress:Port Forward Weight ActiveConn InActConn
`
	ipvsDNS         = "UDP  0A60000A:0035 rr  \n"
	ipvsDestination = "  -> 0AF40235:0035      Masq    1      0          3         \n"
)

func udpPort(address string) evidence.ServicePort {
	return evidence.ServicePort{Address: netip.MustParseAddrPort(address), IsUDP: true}
}

func scanForDNS(table string) ([]evidence.VirtualServer, error) {
	ports := []evidence.ServicePort{udpPort("10.96.0.10:53")}
	return scanIPVS(time.Now().Add(time.Hour), strings.NewReader(table), ports)
}

func TestScanIPVS_ReadsTheWantedServers(t *testing.T) {
	const table = ipvsHeader + ipvsDNS + ipvsDestination + `  -> 0AF40236:0035      Masq    0      0          1
FWM  00000007 rr
  -> 0AF40909:0000      Route   1      0          0
SCTP  0A60000B:0035 rr
TCP  0A60000A:0035 rr  persistent 2700000 FFFFFFFF
UDP  [fd00:0000:0000:0000:0000:0000:0000:000a]:0035 rr
  -> [fd00:0244:0000:0000:0000:0000:0000:0035]:14E9      Masq    5      0          0
`
	dns := udpPort("10.96.0.10:53")
	want := []evidence.VirtualServer{
		{ServicePort: dns, Exists: true, Draining: 1,
			Destinations: []netip.AddrPort{netip.MustParseAddrPort("10.244.2.53:53")}},
		{ServicePort: evidence.ServicePort{Address: dns.Address}, Exists: true},
		{ServicePort: udpPort("[fd00::a]:53"), Exists: true,
			Destinations: []netip.AddrPort{netip.MustParseAddrPort("[fd00:244::35]:5353")}},
		{ServicePort: udpPort("10.96.0.11:53")},
	}
	var ports []evidence.ServicePort
	for _, v := range want {
		ports = append(ports, v.ServicePort)
	}
	got, err := scanIPVS(time.Now().Add(time.Hour), strings.NewReader(table), ports)
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %#v, %v", got, err)
	}
}

func TestScanIPVS_ReportsNothingOfAnIncompleteRead(t *testing.T) {
	for name, table := range map[string]string{
		"empty":           "",
		"another file":    "Inter-|   Receive\n",
		"cut short":       ipvsHeader + ipvsDNS + "  -> 0AF4",
		"a bad address":   ipvsHeader + ipvsDNS + "  -> 0AF402:0035 Masq 1 0 0\n",
		"an endless line": ipvsHeader + strings.Repeat("x", 1<<20),
		"too many lines":  ipvsHeader + strings.Repeat("\n", maxIPVSLines) + ipvsDNS,
	} {
		if got, err := scanForDNS(table); got != nil || err == nil {
			t.Errorf("%s: %v, %v", name, got, err)
		}
	}
	ports := []evidence.ServicePort{udpPort("10.96.0.10:53")}
	if got, err := scanIPVS(time.Time{}, strings.NewReader(ipvsHeader), ports); got != nil || !errors.Is(err, errTime) {
		t.Errorf("out of time: %v, %v", got, err)
	}
	if got, err := readIPVS(time.Time{}, filepath.Join(t.TempDir(), "ip_vs"), ports); got != nil || err != nil {
		t.Errorf("without the module: %v, %v", got, err)
	}
}

func TestScanIPVS_IsBoundedWithManyServices(t *testing.T) {
	var table strings.Builder
	table.WriteString(ipvsHeader)
	for i := range 10_000 {
		fmt.Fprintf(&table, "TCP  0A61%04X:0050 rr  \n%s", i, strings.Repeat(ipvsDestination, 5))
	}
	table.WriteString(ipvsDNS + strings.Repeat(ipvsDestination, evidence.MaxDestinations+3))
	allocations := testing.AllocsPerRun(1, func() {
		got, err := scanForDNS(table.String())
		if err != nil || len(got[0].Destinations) != evidence.MaxDestinations || got[0].LeftOut != 3 {
			t.Errorf("got %#v, %v", got, err)
		}
	})
	if allocations > 1000 {
		t.Errorf("%v allocations, want none for the other Services", allocations)
	}
}

//go:build lab

package damage

import (
	"flag"
	"fmt"
	"os"
	"reflect"
	"slices"
	"testing"

	"netchecker/test/lab"
)

var seeds = flag.Uint64("seeds", 12, "how many seeds to draw and apply")

func startLab(t *testing.T, seed uint64, plane string) *lab.Lab {
	t.Helper()
	if os.Getuid() != 0 {
		t.Skip("runs labs, which need root")
	}
	s, err := SettingOf(seed, plane)
	if err != nil {
		t.Fatal(err)
	}
	l, err := lab.Start(t.Context(), s.Config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := l.Close(); err != nil {
			t.Error(err)
		}
	})
	if err := s.Prepare(t.Context(), l, true); err != nil {
		t.Fatal(err)
	}
	return l
}

func TestDraw_IsRepeatableAndApplies(t *testing.T) {
	var all []uint64
	for seed := range *seeds {
		all = append(all, seed, FirstGraySeed+seed)
	}
	for _, seed := range all {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			l := startLab(t, seed, "")
			list := Draw(seed, l)
			if again := Draw(seed, l); !reflect.DeepEqual(list, again) {
				t.Errorf("first %v, then %v", list, again)
			}
			for _, d := range list {
				if err := d.Do(l); err != nil {
					t.Errorf("%s: %v", l.Config().Network(), err)
				}
				if len(d.Nodes) == 0 || len(d.Hops)+len(d.RemoteHops) == 0 && d.Class != "NAT" {
					t.Errorf("%v has no place", &d)
				}
			}
		})
	}
}

func TestReadKernel_ShowsTheLab(t *testing.T) {
	l := startLab(t, 1, "flannel-vxlan")
	k, err := ReadKernel(l, lab.NodeName(1))
	if err != nil {
		t.Fatal(err)
	}
	if got := k.Sysctl("net.ipv4.conf.flannel/1.rp_filter"); got != "2" {
		t.Errorf("rp_filter is %q, want 2", got)
	}
	if !slices.Contains(k.Rules, 0) || !slices.Contains(k.Rules, 32766) {
		t.Errorf("rules are %v", k.Rules)
	}
	var facts []string
	for _, link := range k.Links {
		facts = append(facts, fmt.Sprint(link.Name, " ", link.MTU, link.Up, link.Carrier))
	}
	for _, r := range k.Routes {
		facts = append(facts, fmt.Sprint(r.Dst, r.Via, " ", r.Dev))
	}
	for _, want := range []string{"flannel.1 1450 true true", "0.0.0.0/0 192.0.2.254 eth0"} {
		if !slices.Contains(facts, want) {
			t.Errorf("no %q in %q", want, facts)
		}
	}
}

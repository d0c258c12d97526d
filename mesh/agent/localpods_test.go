package agent

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"netchecker/probe"
	"netchecker/probe/evidence"
)

// routedPods returns a node with the agent's pod and another one, which sends by eth1.
func routedPods() *evidence.LocalPods {
	node := &evidence.LocalPods{Links: evidence.Links{{Name: "eth0", Up: true, LowerUp: true},
		{Name: "eth1", Up: true, LowerUp: true}}}
	for i := range 2 {
		link := fmt.Sprint("eni", i)
		a := evidence.PodAddr{Addr: netip.AddrFrom4([4]byte{10, 0, 0, byte(i)})}
		a.In.Dev, a.Out.Dev, a.Out.Destination = link, fmt.Sprint("eth", i), netip.MustParseAddr("10.0.1.1")
		a.Rule = evidence.Rule{Priority: 1536 * uint32(i), Table: 2 * uint32(i)}
		node.Pods = append(node.Pods,
			evidence.LocalPod{Link: link, Index: i, IsUp: true, IsAgent: i == 0, Addrs: []evidence.PodAddr{a}})
	}
	return node
}

func TestLocalPods_NameADefectThatLasts(t *testing.T) {
	type pods = evidence.LocalPods
	for want, spoil := range map[string]func(n *pods, a *evidence.PodAddr){
		"missing route: no route leads to pod 10.0.0.1 at eni1": func(n *pods, _ *evidence.PodAddr) {
			n.Pods[1].Addrs = nil
		},
		"detached link: the link eni1 of a pod is down": func(n *pods, _ *evidence.PodAddr) {
			n.Pods[1].IsUp = false
		},
		"wrong route: packets for pod 10.0.0.1 take eth0 instead of eni1": func(_ *pods, a *evidence.PodAddr) {
			a.In.Dev = "eth0"
		},
		`no way out: the route from pod 10.0.0.1 to 10.0.1.1 is "blackhole"`: func(_ *pods, a *evidence.PodAddr) {
			a.Out.Errno = evidence.ErrnoBlackhole
		},
		"empty table: eth1 has no address, and rule 1536 sends the packets of pod 10.0.0.1 to table 2, " +
			"which is empty": func(_ *pods, a *evidence.PodAddr) {
			a.IsTableEmpty = true
		},
		"missing rule: rule 1536 for pod 10.0.0.1 is gone, and its packets leave by eth0 instead of eth1": func(
			_ *pods, a *evidence.PodAddr,
		) {
			a.Rule, a.Out.Dev = evidence.Rule{}, "eth0"
		},
		"interface down: pod 10.0.0.1 sends by eth1, which has no carrier": func(n *pods, _ *evidence.PodAddr) {
			n.Links[1].LowerUp = false
		},
	} {
		var judge LocalPods
		now, broken := time.Unix(1e9, 0), routedPods()
		spoil(broken, &broken.Pods[1].Addrs[0])
		judge.Judge(now, routedPods())
		if v := judge.Judge(now, broken); v.State != probe.OK || !v.IsUnsettled {
			t.Errorf("%s: at once %+v, as for a pod that stops", want, v)
		}
		if v := judge.Judge(now.Add(brokenFor), broken); v.State != probe.Failing ||
			v.Detail != want+probe.UnlikeBefore || !v.HasWorked ||
			!strings.HasPrefix(want, v.Reason.PodDefect().Describe("")) {
			t.Errorf("got %+v, want %s", v, want)
		}
		if v := judge.Judge(now.Add(time.Hour), routedPods()); v != (PodsVerdict{State: probe.OK}) {
			t.Errorf("%s: after the repair %+v", want, v)
		}
	}
}

func TestLocalPods_WaitLongerForAPodThatStarts(t *testing.T) {
	var judge LocalPods
	now, starting := time.Unix(1e9, 0), routedPods()
	starting.Pods[1].Addrs = nil
	for after, want := range []probe.State{probe.OK, probe.OK, probe.Failing} {
		if v := judge.Judge(now.Add(time.Duration(after)*unfinishedFor/2), starting); v.State != want {
			t.Errorf("reading %d: %+v, want %v", after, v, want)
		}
	}
}

func TestLocalPods_ConcludeNothingWhereTheAgentsPodLooksBroken(t *testing.T) {
	alike := routedPods()
	for i := range alike.Pods {
		alike.Pods[i].Addrs[0].Out.Errno = evidence.ErrnoReversePath
	}
	for _, reading := range []*evidence.LocalPods{{}, alike} {
		var judge LocalPods
		judge.Judge(time.Unix(1e9, 0), reading)
		if v := judge.Judge(time.Unix(2e9, 0), reading); v.State != probe.Unknown || v.Detail == "" {
			t.Errorf("got %+v, want unknown with a reason", v)
		}
	}
}

func TestLocalPods_CompareNoWayOutThatWasNeverLookedUp(t *testing.T) {
	var judge LocalPods
	now, withoutPeer, ruleless := time.Unix(1e9, 0), routedPods(), routedPods()
	withoutPeer.Pods[1].Addrs[0].Out = evidence.Answer{}
	ruleless.Pods[1].Addrs[0].Rule = evidence.Rule{}
	judge.Judge(now, withoutPeer)
	if v := judge.Judge(now, ruleless); v != (PodsVerdict{State: probe.OK}) {
		t.Errorf("got %+v", v)
	}
}

func TestLocalPods_SayWhichPodsTheyLeaveOut(t *testing.T) {
	reading := routedPods()
	reading.HasBranchPods = true
	got := new(LocalPods).Judge(time.Unix(1e9, 0), reading)
	want := PodsVerdict{State: probe.OK, Reason: probe.ReasonBranchPods, Detail: probe.WithoutBranchPods}
	if got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

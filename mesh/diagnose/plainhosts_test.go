package diagnose

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/probe"
	"netchecker/test/support/sweep"
)

// kubernetesWords must not appear in a finding about hosts without Kubernetes.
var kubernetesWords = regexp.MustCompile(
	`(?i:(\b|_)pods?(\b|_)|kube|coredns|networkpolic|daemonset|metallb)|CNI|\bService\b|\[\[[a-z ,;]`)

// skippedChains matches the patterns by which firewall commands leave the chains of Kubernetes alone. An agent that
// runs as a systemd unit may be on a node too.
var skippedChains = regexp.MustCompile(`KUBE\|cali|kube\|calico|cali\|KUBE-ROUTER`)

// plainWorld returns hosts that have one agent each, and no Kubernetes.
func plainWorld(t *testing.T, n int) *world {
	w := newWorld(t, n, nil)
	w.lacks, w.evidence, w.reads = pods, true, planeOf(1500, 24, func(*node) {})
	return w
}

// hurtsHosts reports whether a fault shows without pods.
func (w *world) hurtsHosts(path func(from, to place) (effect, bool)) bool {
	for from := range w.agents {
		for to := range w.agents {
			if path == nil || from == to {
				continue
			}
			if _, hit := path(from, to); hit {
				return true
			}
		}
	}
	return false
}

// checkPlainWords fails the test if any finding of the world mentions Kubernetes, or there was none.
func (w *world) checkPlainWords() {
	w.t.Helper()
	if len(w.seen) == 0 {
		w.t.Error("nothing was found")
	}
	for _, f := range w.seen {
		text, err := json.Marshal(f)
		if err != nil {
			w.t.Fatal(err)
		}
		if word := kubernetesWords.Find(skippedChains.ReplaceAll(text, nil)); word != nil {
			w.t.Errorf("%q in %s", word, text)
		}
	}
}

func TestPlainHosts_PathFaults(t *testing.T) {
	t.Parallel()
	for _, family := range families() {
		for _, n := range []int{2, 3, 6} {
			if n < family.least {
				continue
			}
			t.Run(fmt.Sprint(family.name, "/", n), func(t *testing.T) {
				w := plainWorld(t, n).start()
				if f := family.make(n, rand.New(rand.NewPCG(1, 2))).fault; w.hurtsHosts(f.path) {
					w.inject(f)
					w.settle(25 * time.Second)
					w.checkPlainWords()
				}
			})
		}
	}
}

func TestPlainHosts_EveryEffectAndPattern(t *testing.T) {
	sweep.Only(t)
	effects := map[string]effect{"slow": {slow: 80 * time.Millisecond}, "lossy": {lossy: 0.3, forth: true},
		"flows": {flows: 0x11}, "large flows": {bigFlows: 0x11}, "unanswered": {fails: everything, back: true},
		"too big": {fails: onlyBig, code: probe.CodeTooBig, size: 1300}, "black hole": {fails: onlyBig, size: 1300}}
	for name, kinds := range map[string][probe.Kinds]bool{"all": everything, "not ping": notPing, "TCP": onlyTCP,
		"ping": onlyPing, "UDP": {probe.UDP: true, probe.MTU: true}, "not TCP": {true, true, false, true}} {
		for _, code := range []probe.Code{probe.CodeTimeout, probe.CodeRefused, probe.CodeHung, probe.CodeBadAnswer,
			probe.CodeWrongPeer, probe.CodeNotPermitted, probe.CodeHostUnreachable} {
			effects[name+" "+code.String()] = effect{fails: kinds, code: code, forth: true}
		}
	}
	for pattern, hits := range map[string]func(from, to int) bool{
		"to a node":   func(_, to int) bool { return to == 2 },
		"from a node": func(from, _ int) bool { return from == 2 },
		"node":        func(from, to int) bool { return from == 2 || to == 2 },
		"one way":     func(from, to int) bool { return from == 1 && to == 2 },
		"pair":        func(from, to int) bool { return from*to == 2 },
		"groups":      func(from, to int) bool { return from < 2 != (to < 2) },
		"everywhere":  func(int, int) bool { return true },
	} {
		for name, e := range effects {
			t.Run(pattern+"/"+name, func(t *testing.T) {
				w := plainWorld(t, 5)
				w.evidence = false
				path := func(from, to place) (effect, bool) { return e, hits(from.node, to.node) }
				w.start().inject(fault{path: path})
				for range 20 {
					w.step(time.Second)
				}
				if len(w.seen) > 0 || name == "all timeout" {
					w.checkPlainWords()
				}
			})
		}
	}
}

// The hosts keep the interfaces of each data plane, as those do that run containers or a VPN.
func TestPlainHosts_FaultsWithEvidence(t *testing.T) {
	sweep.Only(t)
	for _, s := range allPlanes() {
		if kubernetesWords.MatchString(s.name) { // its evidence names parts of Kubernetes
			continue
		}
		setup := s.setup
		s.healthy = healthyReadings{}
		s.setup = func(w *world) {
			if setup != nil {
				setup(w)
			}
			w.lacks, w.policies, w.facts, w.workloads, w.services = pods, nil, nil, nil, false
		}
		healthy := s.start(t)
		for _, f := range s.faults {
			if !healthy.hurtsHosts(f.path) {
				continue
			}
			t.Run(s.name+"/"+f.name, func(t *testing.T) {
				w := s.start(t)
				w.run(10 * time.Second)
				f.into(w)
				w.run(25 * time.Second)
				w.checkPlainWords()
			})
		}
	}
}

func TestPlainHosts_ShownFaults(t *testing.T) {
	sweep.Only(t)
	for _, f := range shownFaults() {
		t.Run(f.name, func(t *testing.T) {
			w := plainWorld(t, 6)
			w.reads = nil
			w.start()
			if fault := f.truth(w, 2, 4).fault; w.hurtsHosts(fault.path) {
				w.inject(fault)
				w.run(25 * time.Second)
				w.checkPlainWords()
			}
		})
	}
}

func TestPlainHosts_AgentFaults(t *testing.T) {
	refuses := func(code probe.Code, is who) fault {
		return fault{silent: is, path: func(_, to place) (effect, bool) {
			return effect{fails: notPing, code: code}, is(to)
		}}
	}
	for name, f := range map[string]fault{
		"stopped":     refuses(probe.CodeRefused, thirdNode),
		"most":        refuses(probe.CodeRefused, func(at place) bool { return at.node > 0 }),
		"hung":        refuses(probe.CodeHung, thirdNode),
		"one unheard": {silent: thirdNode},
		"all but one": {silent: func(at place) bool { return at.node > 0 }},
		"all unheard": {silent: everybody},
		"flooded":     {unwanted: func(place) mesh.Unwanted { return mesh.Unwanted{Bad: 5000} }},
	} {
		t.Run(name, func(t *testing.T) {
			w := plainWorld(t, 6).start()
			w.inject(f)
			w.run(35 * time.Second)
			w.checkPlainWords()
		})
	}
}

func TestPlainHosts_ServiceFaults(t *testing.T) {
	sweep.Only(t)
	asked := slices.Concat(dnsAt("dns", "198.51.100.53:53"), dnsAt("dns-2", "198.51.100.54:53"),
		tcpAt("database", "198.51.100.7:5432"), serverAt("server", "192.0.2.1:8081"),
		tcpAt("mail-service", "198.51.100.8:25"), tcpAt("web-vip", "198.51.100.9:80"), tcpAt("web-1", "192.0.2.2:80"),
		dnsAt("resolv.conf-169.254.20.10", "169.254.20.10:53")[:1])
	codes := []probe.Code{probe.CodeTimeout, probe.CodeRefused, probe.CodeBadAnswer, probe.CodeHung}
	sources := map[string]who{"all": everybody, "one": thirdNode, "most": func(at place) bool { return at.node > 0 }}
	for _, part := range []string{"dns", "dns-2", "udp", "tcp", "resolv", "database", "server", "mail", "vip"} {
		for from, is := range sources {
			faults := map[string]fault{"lossy": is.loses(part)}
			for _, code := range codes {
				faults[code.String()] = is.fails(part, code, "servfail")
			}
			faults["slow"] = fault{service: func(at place, s *probe.Service) {
				if is.fails(part, probe.CodeSlow, "").service(at, s); s.State == probe.Failing {
					s.State = probe.Degraded
				}
			}}
			for how, f := range faults {
				t.Run(part+"/"+from+"/"+how, func(t *testing.T) {
					w := plainWorld(t, 5)
					w.services, w.asked, w.evidence = true, asked, part == "resolv"
					w.faults = []fault{{evidence: holdsDNSAddress}}
					w.start().inject(f, w.faults[0])
					for range 20 {
						w.step(time.Second)
					}
					if len(w.seen) > 0 || how == "timeout" {
						w.checkPlainWords()
					}
				})
			}
		}
	}
}

func TestPlainHosts_RestartIsSilent(t *testing.T) {
	w := plainWorld(t, 3).start()
	w.inject(fault{silent: thirdNode, path: func(_, to place) (effect, bool) {
		return effect{fails: notPing, code: probe.CodeRefused}, thirdNode(to)
	}})
	w.run(10 * time.Second)
	w.heal()
	w.run(30 * time.Second)
	w.onlyEver()
}

func TestPlainHosts_AHostThatAnswersPingsIsNotCalledUnreachable(t *testing.T) {
	for name, c := range map[string]struct {
		fails [probe.Kinds]bool
		want  string
	}{
		"one port":  {notPing, "Traffic from other nodes to node2 is affected."},
		"pings too": {everything, "Other nodes cannot reach node2."},
	} {
		w := plainWorld(t, 5).start()
		w.inject(fault{path: func(_, to place) (effect, bool) { return effect{fails: c.fails, forth: true}, to.node == 1 }})
		found := w.run(15 * time.Second)
		if len(found) != 1 || !strings.Contains(found[0].Summary, c.want) {
			t.Errorf("%s: want %q in %q", name, c.want, sentences("", found))
		}
	}
}

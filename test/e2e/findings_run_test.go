//go:build lab

package e2e

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/test/lab"
	"netchecker/test/lab/cluster"
)

// score is how one run of a fault was called.
type score struct {
	located, caused bool
	wrong           []string
	began           time.Time
	// took is the time to the finding, and proof that to its concluded cause; 0 without one.
	took, proof time.Duration
	// wrongPaths is how the matrix differed from the expected paths, if it never matched them.
	wrongPaths string
}

func (s *score) failures() (list []string) {
	switch {
	case !s.located:
		list = append(list, "not located")
	case !s.caused:
		list = append(list, "cause not named")
	}
	if s.wrongPaths != "" {
		list = append(list, s.wrongPaths)
	}
	return append(list, s.wrong...)
}

// afterwards is how long a fault stays in force after it was called by its name, for anything that
// should not be said.
const afterwards = 5 * time.Second

// proofTime is how long a trial waits for a cause that is only probable to be proven.
const proofTime = 12 * time.Second

// judge injects the fault at the first of the nodes and waits until it is called by its name, then a while
// more for anything that should not be said, and watches it heal.
func judge(t *testing.T, c *cluster.Cluster, v *verdict, nodes []int, limit time.Duration) score {
	t.Helper()
	return judgeWithPaths(t, c, v, nodes, limit, nil)
}

// judgeWithPaths is judge that also waits until exactly the expected paths are not ok, unless those are nil.
func judgeWithPaths(
	t *testing.T, c *cluster.Cluster, v *verdict, nodes []int, limit time.Duration, paths expectation,
) score {
	t.Helper()
	heal := breakIt(t, c, v, nodes)
	s := awaitVerdict(t, c, v, nodes, limit, paths)
	heal()
	s.watchHealing(t, c, v, nodes)
	s.log(t, c, v, nodes)
	return s
}

// judgeWithAdvice is judge that follows the advice. The lab repairs the fault only if that has no command.
func judgeWithAdvice(t *testing.T, c *cluster.Cluster, v *verdict, nodes []int, cures *cureTable) score {
	const limit = 25 * time.Second // for the figures, a later finding is a miss
	u := newCure(t, c, v.fault)
	var heal func()
	if v.fault == "firewalld" { // the lab's imitation has no firewall-cmd
		u.expectFirewall(nodes[0])
		if err := c.Lab.StartFirewall(t.Context(), nodes[0], lab.Firewalld, lab.Admit{NoAgents: true}); err != nil {
			t.Fatal(err)
		}
	} else {
		heal = breakIt(t, c, v, nodes)
	}
	s := awaitVerdict(t, c, v, nodes, limit, nil)
	healing := score{}
	u.onPoll = func() {
		for _, f := range findings(t, c) {
			healing.take(v, &f, nodes, 0)
		}
	}
	s.wrong = append(s.wrong, cures.try(u, 1)...)
	if u.hasEnded { // half a cure leaves another fault
		s.wrong = append(s.wrong, healing.wrong...)
	}
	if !u.hasFixed() && heal != nil {
		heal()
		s.watchHealing(t, c, v, nodes)
	}
	s.log(t, c, v, nodes)
	return s
}

func awaitVerdict(
	t *testing.T, c *cluster.Cluster, v *verdict, nodes []int, limit time.Duration, paths expectation,
) (s score) {
	began := time.Now()
	s.began = began
	var end time.Time
	if v.kind == "" { // no fault: it is enough that nobody says anything
		s.located, s.caused, end = true, true, began.Add(3*afterwards)
	}
	said := map[string]bool{}
	for now := began; end.IsZero() && now.Sub(began) < limit || now.Before(end); now = time.Now() {
		for _, f := range findings(t, c) {
			if !said[f.Summary] {
				said[f.Summary] = true
				t.Logf("  says after %.1f s: %s", now.Sub(began).Seconds(), f.Summary)
			}
			s.take(v, &f, nodes, now.Sub(began))
		}
		if paths != nil {
			if s.wrongPaths = paths.mismatch(t.Context(), c); s.wrongPaths == "" {
				paths = nil
				t.Logf("FIGURE %s on exactly its paths after %.1f s", v.fault, time.Since(began).Seconds())
			}
		}
		mayGetProof := v.cause != "" && s.proof == 0 && now.Sub(began) < proofTime
		if s.located && s.caused && paths == nil && !mayGetProof && end.IsZero() {
			end = now.Add(afterwards)
		}
		pause(t.Context())
	}
	return s
}

func (s *score) watchHealing(t *testing.T, c *cluster.Cluster, v *verdict, nodes []int) {
	healed := time.Now()
	for ; !quietNow(t, c); pause(t.Context()) {
		for _, f := range findings(t, c) {
			s.take(v, &f, nodes, 0)
		}
		if time.Since(healed) > patience {
			t.Errorf("%s: still found after healing: %+v", v.fault, findings(t, c))
			break
		}
	}
	awaitAllOK(t, c)
	t.Logf("FIGURE %s closed and all paths ok %.1f s after the repair", v.fault, time.Since(healed).Seconds())
}

func (s *score) log(t *testing.T, c *cluster.Cluster, v *verdict, nodes []int) {
	t.Logf("VERDICT %-26s at %v of %d located %-5v named %-5v wrong %d after %.1f s, proven after %.1f s, broken at %s",
		v.fault, nodes[:v.args], c.Lab.Nodes(),
		s.located, s.caused, len(s.wrong), s.took.Seconds(), s.proof.Seconds(), s.began.UTC().Format("15:04:05"))
	for _, w := range s.wrong {
		t.Logf("  wrong: %s", w)
	}
}

// cutsServer are faults of a node that take the server with them where it lives: then that node alone
// is heard, or nobody, and that is what must be said (TestTheServersNodeIsCutOff, and
// TestSilenceOfAllIsTheServersFault of mesh/diagnose).
var cutsServer = []string{
	"dup-podcidr", "dup-podcidr-sameip", "node-dead", "dup-ip", "nic-down", "nm-cni0-down", "nm-cni0-noaddr",
	"iptables-flush", "ip-forward-0", "docker0-overlaps-nodenet", "firewalld", "input-drop",
}

// places are the nodes at which a fault is tried: the first of those given, as far as it can be told there.
func (v *verdict) places(c *cluster.Cluster, nodes []int) []int {
	if at := slices.Index(nodes[:v.args], c.Lab.ServerPod().Node); at >= 0 && slices.Contains(cutsServer, v.fault) {
		nodes[at], nodes[v.args] = nodes[v.args], nodes[at]
	}
	// A pod on a second interface answers a NodePort by another one than the request took: there the filter does harm.
	if v.fault == "rp-filter-strict" && c.Lab.Config().Plane == lab.AWSVPC && nodes[0] == c.Lab.ServerPod().Node {
		nodes[0], nodes[1] = nodes[1], nodes[0]
	}
	// On the node of the only DNS pod, the filter would block DNS for all nodes.
	if strings.HasPrefix(v.fault, "dns-acl-") && nodes[0] == c.Lab.DNSPod().Node {
		nodes[0], nodes[1] = nodes[1], nodes[0]
	}
	return nodes
}

// shuffled are the node numbers of a lab in random order.
func shuffled(n int) []int {
	nodes := rand.Perm(n)
	for i := range nodes {
		nodes[i]++
	}
	return nodes
}

// take notes what a finding is worth.
func (s *score) take(v *verdict, f *finding, nodes []int, after time.Duration) {
	if f.Kind != v.kind || !v.at(f, nodes) || f.Cause != "" && !v.caused(f) {
		text := fmt.Sprintf("%s/%s %v %s>%s: %s",
			f.Kind, f.Cause, f.Location.Nodes, f.Location.Source, f.Location.Destination, f.Summary)
		if after <= 0 {
			text = "while it heals: " + text
		}
		if !slices.Contains(s.wrong, text) {
			s.wrong = append(s.wrong, text)
		}
		return
	}
	if !s.located && after > 0 {
		s.located, s.took = true, after
	}
	s.caused = s.caused || v.caused(f) && after > 0
	if f.isProven() && s.proof == 0 {
		s.proof = after
	}
}

// quietNow reports whether nothing is found.
func quietNow(t *testing.T, c *cluster.Cluster) bool { return len(findings(t, c)) == 0 }

// breakIt injects the fault, which must succeed where nothing else is broken; what is returned heals it.
func breakIt(t *testing.T, c *cluster.Cluster, v *verdict, nodes []int) func() {
	t.Helper()
	heal, err := inject(t, c, v, nodes)
	if err != nil {
		t.Fatal(err)
	}
	return heal
}

// inject is breakIt that returns its error; then nothing is broken that was not before.
func inject(t *testing.T, c *cluster.Cluster, v *verdict, nodes []int) (func(), error) {
	t.Helper()
	k := nodes[0]
	switch v.fault {
	case "agent-dead":
		c.KillAgent(k, mesh.Pod)
		return func() { restart(t, c, k, mesh.Pod) }, nil
	case "host-agent-dead":
		c.KillAgent(k, mesh.Host)
		return func() { restart(t, c, k, mesh.Host) }, nil
	case "agent-hung":
		return c.FreezeAgent(k, mesh.Pod)
	}
	args := slices.Clone(nodes[:v.args])
	if v.fault == "fw-agent-port" {
		args = append(args, 8095)
	}
	heal, err := c.Lab.Inject(t.Context(), v.fault, args...)
	if err != nil {
		return nil, err
	}
	return func() {
		if err := heal(); err != nil {
			t.Error(err)
		}
		if v.fault == "node-dead" {
			restart(t, c, k, mesh.Pod)
			restart(t, c, k, mesh.Host)
		}
	}, nil
}

func restart(t *testing.T, c *cluster.Cluster, i int, network mesh.Network) {
	t.Helper()
	if err := c.StartAgent(i, network); err != nil {
		t.Error(err)
	}
}

// runs is how often each fault is injected: once in a test, NETCHECKER_RUNS times for figures.
func runs() int {
	if n, err := strconv.Atoi(os.Getenv("NETCHECKER_RUNS")); err == nil && n > 0 {
		return n
	}
	return 1
}

// labNodes is how large the lab of a run is: NETCHECKER_NODES, or by chance 3 to 8 nodes. With
// NETCHECKER_PLANE it has another data plane than flannel's tunnel.
func labNodes() int {
	if n, err := strconv.Atoi(os.Getenv("NETCHECKER_NODES")); err == nil && n > 0 {
		return n
	}
	return 3 + rand.IntN(6)
}

// trial is the configuration in which faults are judged; NETCHECKER_EVIDENCE=privileged lets the host
// agents read the packet filter.
func trial(on lab.Config) cluster.Config {
	return cluster.Config{
		Privileged: privileged(), IPv6: on.IPv6, ServerArgs: []string{fmt.Sprint("-node-port=", lab.ServerNodePort)},
		EKSNames: os.Getenv("NETCHECKER_NAMES") == "eks",
	}
}

// signedTrial is trial with signed messages, as in a real cluster. Without, the server would accept corrupt ones.
func signedTrial(on lab.Config) cluster.Config {
	cfg := trial(on)
	cfg.Secret = "a secret of the laboratory"
	return cfg
}

// TestFaultsAreCalledByTheirNames injects the common faults, or those that NETCHECKER_FAULTS names, separated
// by commas, or all of them, NETCHECKER_RUNS times, each time in a lab of its own. A fault must be
// located and called by its name, and nothing else may be said at any moment.
func TestFaultsAreCalledByTheirNames(t *testing.T) {
	t.Parallel()
	chosen, scores := chosenFaults(t), map[string][]score{}
	for run := range runs() {
		t.Run(fmt.Sprintf("run%d", run+1), func(t *testing.T) {
			if chosen != nil {
				tryChosenFaults(t, chosen, scores)
			} else {
				tryCommonFaults(t, scores)
			}
		})
	}
	table(t, scores)
}

// faultLabs is how many named faults are tried at a time.
func faultLabs(t *testing.T) uint64 { return numberFrom(t, "NETCHECKER_LABS", 3) }

// tryChosenFaults injects each fault at random nodes of a new lab, so that no earlier cure is in its way.
func tryChosenFaults(t *testing.T, chosen *choice, scores map[string][]score) {
	var mu sync.Mutex
	faults, cures := chosen.named, newCureTable(t, chosen.least(leastEndedNamed))
	inLabs(faultLabs(t), len(faults), func(i int) {
		v := faults[i]
		t.Run(v.fault, func(t *testing.T) {
			cfg := onPlaneOfRun(t, max(labNodes(), v.least))
			if v.fault == "nic-down" && cfg.Plane == lab.AWSVPC { // the node reports through its second interface
				v.kind, v.cause, v.blind = "node_unreachable", "nic_down", false
			}
			s := scoreTrial(t, func(t *testing.T) score {
				c := startBusy(t, cfg)
				return judgeWithAdvice(t, c, &v, v.places(c, shuffled(cfg.Nodes)), cures)
			})
			mu.Lock()
			defer mu.Unlock()
			scores[v.fault] = append(scores[v.fault], s)
		})
	})
}

// table prints what the runs of each fault came to, and all of them.
func table(t *testing.T, scores map[string][]score) {
	t.Logf("TABLE | fault | runs | located | named | proven | wrong findings | median s to finding | to proof |")
	var all []score
	for _, v := range append(slices.Clone(verdicts), beyond...) {
		if list := scores[v.fault]; len(list) > 0 {
			t.Logf("TABLE | %s | %s |", v.fault, summarize(list))
			all = append(all, list...)
		}
	}
	t.Logf("TABLE | all | %s |", summarize(all))
}

func summarize(list []score) string {
	named, wrong := 0, 0
	var took, proofs []time.Duration
	for _, s := range list {
		if s.took > 0 {
			took = append(took, s.took)
		}
		if s.proof > 0 {
			proofs = append(proofs, s.proof)
		}
		if s.caused {
			named++
		}
		wrong += len(s.wrong)
	}
	return fmt.Sprintf("%d | %d | %d | %d | %d | %s | %s", len(list), len(took), named, len(proofs), wrong,
		medianSeconds(took), medianSeconds(proofs))
}

func medianSeconds(list []time.Duration) string {
	if len(list) == 0 {
		return "-"
	}
	slices.Sort(list)
	return fmt.Sprintf("%.1f", list[len(list)/2].Seconds())
}

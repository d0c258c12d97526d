//go:build lab

package e2e

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"netchecker/mesh"
	"netchecker/test/lab"
	"netchecker/test/lab/cluster"
	"netchecker/test/support/stall"
)

// planeFault is a fault of a data plane and what may be said of it. Anything else is wrong, wherever
// it points.
type planeFault struct {
	fault string
	args  int    // how many nodes it wants: node 3, then node 4
	where string // as in verdict
	kinds []string
	// causes are those that may be named, separated by blanks; leaving the cause open is right, too.
	causes string
	// never are words that appear in no part of a finding, separated by "|".
	never string
}

// said is a finding with all its words.
type said struct {
	finding
	Confidence float64 `json:"confidence"`
	Check      string  `json:"check"`
	text       string
}

// arbitraryText are times and IDs, which may contain a port by chance, and the chains that a command skips.
var arbitraryText = regexp.MustCompile(`T[\d:.]+Z|"[0-9a-f]{16}"|/kube\|calico\|kindnet`)

func allSaid(t *testing.T, c *cluster.Cluster) (out []said) {
	_, body, err := c.Get(t.Context(), "/api/v1/findings")
	if err != nil {
		return nil
	}
	var answer struct{ Findings []json.RawMessage }
	if err := json.Unmarshal(body, &answer); err != nil {
		t.Fatalf("findings: %v: %.200s", err, body)
	}
	for _, raw := range answer.Findings {
		s := said{text: arbitraryText.ReplaceAllString(string(raw), "")}
		if err := json.Unmarshal(raw, &s); err != nil {
			t.Fatal(err)
		}
		out = append(out, s)
	}
	return out
}

// wrongWith says what is wrong with a finding, "" if nothing is.
func (p *planeFault) wrongWith(s *said, plane lab.Plane) string {
	v := verdict{where: p.where}
	switch {
	case len(p.kinds) == 0:
		return "said where nothing is to be said"
	case !slices.Contains(p.kinds, s.Kind):
		return "kind"
	case !v.at(&s.finding, []int{3, 4}):
		return "place"
	case s.Cause != "" && !slices.Contains(strings.Fields(p.causes), s.Cause):
		return "cause"
	}
	for word := range strings.SplitSeq(p.never+"|"+foreignWords[plane], "|") {
		// A silent node may have lost its power, and a row that allows this kind cannot tell.
		isOpenQuestion := word == "power" && s.Kind == "node_down"
		if word != "" && !isOpenQuestion && strings.Contains(s.text, word) {
			return "word " + word
		}
	}
	return ""
}

// planeRun is what one run of a fault came to.
type planeRun struct {
	located, named bool
	took           time.Duration
	heard          []string
	wrong          int
	adviceFailures []string
}

// hear notes a finding that was not there before.
func (r *planeRun) hear(t *testing.T, p *planeFault, s *said, plane lab.Plane, after time.Duration, healing bool) {
	bad := p.wrongWith(s, plane)
	if bad == "" || bad == "cause" || strings.HasPrefix(bad, "word") {
		if !r.located && !healing {
			r.located, r.took = true, after
		}
		r.named = r.named || bad == "" && s.Cause != ""
	}
	text := fmt.Sprintf("%s/%s %.2f: %s", s.Kind, cmp.Or(s.Cause, "-"), s.Confidence, s.Summary)
	if bad != "" {
		text = "WRONG " + bad + ": " + text
	}
	if slices.ContainsFunc(r.heard, func(old string) bool { return strings.HasSuffix(old, text) }) {
		return
	}
	when := fmt.Sprintf("after %.1f s: ", after.Seconds())
	if healing {
		when = "while it heals: "
	}
	if bad != "" {
		r.wrong++
	}
	r.heard = append(r.heard, when+text)
	t.Logf("  says %s%s; check: %s", when, text, s.Check)
}

// onPlane injects a fault at node 3 and listens until it is called by its name, a while longer, and
// until it is healed. With cures, the advice takes the place of the lab's repair if it has a command.
func onPlane(t *testing.T, c *cluster.Cluster, p *planeFault, limit time.Duration, cures *cureTable) (r planeRun) {
	t.Helper()
	plane := lab.Plane(c.Lab.Config().Network())
	heal, err := c.Lab.Inject(t.Context(), p.fault, []int{3, 4}[:p.args]...)
	if err != nil {
		t.Fatal(err)
	}
	began, end := time.Now(), time.Time{}
	if len(p.kinds) == 0 {
		end = began.Add(limit)
	}
	for now := began; end.IsZero() && now.Sub(began) < limit || now.Before(end); now = time.Now() {
		for _, s := range allSaid(t, c) {
			r.hear(t, p, &s, plane, now.Sub(began), false)
		}
		if end.IsZero() && r.located && (r.named || p.causes == "") {
			end = now.Add(afterwards)
		}
		pause(t.Context())
	}
	if cures != nil {
		u := newCure(t, c, string(plane)+"-"+p.fault)
		r.adviceFailures = cures.try(u, 1)
		if u.hasFixed() {
			return r
		}
	}
	if err := heal(); err != nil {
		t.Error(err)
	}
	for began := time.Now(); len(allSaid(t, c)) > 0; pause(t.Context()) {
		for _, s := range allSaid(t, c) {
			r.hear(t, p, &s, plane, time.Since(began), true)
		}
		if time.Since(began) > patience {
			t.Errorf("%s: still found after healing", p.fault)
			break
		}
	}
	awaitAllOK(t, c)
	return r
}

// tryFault is a subtest of one fault.
func tryFault(t *testing.T, c *cluster.Cluster, p *planeFault, limit time.Duration) {
	t.Run(p.fault, func(t *testing.T) {
		stall.RetryOnce(t, func(t *testing.T) []string { return p.try(t, c, limit, nil) })
	})
}

func (p *planeFault) try(t *testing.T, c *cluster.Cluster, limit time.Duration, cures *cureTable) (failures []string) {
	r := onPlane(t, c, p, limit, cures)
	silent := len(p.kinds) == 0
	t.Logf("VERDICT %s %-22s located %-5v named %-5v wrong %d after %.1f s",
		c.Lab.Config().Network(), p.fault, r.located || silent && r.wrong == 0,
		r.named, r.wrong, r.took.Seconds())
	t.Logf("TABLE | %s | %s | %v | %v | %d | %s |", c.Lab.Config().Network(), p.fault, r.located ||
		silent && r.wrong == 0, r.named, r.wrong, strings.Join(r.heard, "<br>"))
	if !r.located && !silent {
		failures = append(failures, "not located")
	}
	if r.wrong > 0 {
		failures = append(failures, "wrong: "+strings.Join(r.heard, "; "))
	}
	return append(failures, r.adviceFailures...)
}

// onPlaneOfRun is a lab with the data plane that NETCHECKER_PLANE names.
func onPlaneOfRun(t *testing.T, nodes int) lab.Config {
	t.Helper()
	cfg := lab.Config{Nodes: nodes}
	if err := cfg.SetPlane(os.Getenv("NETCHECKER_PLANE")); err != nil {
		t.Fatal(err)
	}
	return cfg
}

// quick is one fault of two data planes, for the test that always runs.
var quick = map[lab.Plane]string{lab.CalicoVXLAN: "cvx-4789-in", lab.CalicoBGP: "ip-forward-0"}

// quietly fails the test if anything is said of a healthy cluster for a minute, or for NETCHECKER_QUIET
// minutes, in which all agents are replaced one after the other, again and again.
func quietly(t *testing.T, c *cluster.Cluster) {
	t.Helper()
	l := listen(t, c)
	defer l.nothing(t)
	defer l.close()
	minutes, err := strconv.Atoi(os.Getenv("NETCHECKER_QUIET"))
	if err != nil || minutes < 1 {
		time.Sleep(time.Minute)
		return
	}
	for end := time.Now().Add(time.Duration(minutes) * time.Minute); time.Now().Before(end); {
		for i := 1; i <= c.Lab.Nodes(); i++ {
			for network := range mesh.Network(mesh.Networks) {
				if err := c.ReplaceAgent(i, network); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
	awaitAllOK(t, c)
}

// TestFaultsOfDataPlanes tries one fault of two data planes, or those of NETCHECKER_FAULTS, each in a new lab. With all
// of them, a healthy lab of each plane must stay silent.
func TestFaultsOfDataPlanes(t *testing.T) {
	t.Parallel()
	chosen := chosenFaults(t)
	if chosen == nil {
		tryQuickFaults(t)
		return
	}
	const limit = 40 * time.Second // a Service that loses some requests must do so for a while to be named
	cures := newCureTable(t, chosen.least(leastEndedOnPlanes))
	var trials []func()
	for _, plane := range slices.Sorted(maps.Keys(chosen.onPlanes)) {
		cfg := lab.Config{Nodes: 5}
		if err := cfg.SetPlane(string(plane)); err != nil {
			t.Fatal(err)
		}
		add := func(name string, trial func(*testing.T)) {
			trials = append(trials, func() { t.Run(string(plane)+"/"+name, trial) })
		}
		if chosen.hasWholeTables {
			add("quiet", func(t *testing.T) { quietly(t, startBusy(t, cfg)) })
		}
		for _, p := range chosen.onPlanes[plane] {
			add(p.fault, func(t *testing.T) {
				stall.RetryOnce(t, func(t *testing.T) []string { return p.try(t, startBusy(t, cfg), limit, cures) })
			})
		}
	}
	inLabs(faultLabs(t), len(trials), func(i int) { trials[i]() })
}

func tryQuickFaults(t *testing.T) {
	for plane, fault := range quick {
		t.Run(string(plane), func(t *testing.T) {
			t.Parallel()
			i := slices.IndexFunc(planeFaults[plane], func(p planeFault) bool { return p.fault == fault })
			if i < 0 {
				t.Fatalf("planeFaults has no %s", fault)
			}
			tryFault(t, startBusy(t, lab.Config{Nodes: 4, Plane: plane}), &planeFaults[plane][i], patience)
		})
	}
}

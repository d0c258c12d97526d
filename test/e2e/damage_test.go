package e2e

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/vishvananda/netlink"

	"netchecker/test/lab"
)

// TestRandomDamage breaks NETCHECKER_DAMAGE things by chance, one after the other, and prints what is said of each, for
// a person to read. A finding that names no broken node fails the test.
func TestRandomDamage(t *testing.T) {
	t.Parallel()
	text := os.Getenv("NETCHECKER_DAMAGE")
	count, err := strconv.Atoi(text)
	if err != nil && !strings.Contains(text, repair) {
		t.Skip("NETCHECKER_DAMAGE=100 breaks as many things by chance; 'COMMAND // REPAIR' breaks node2, " +
			"or its pod with NETCHECKER_POD=1; several lines break one thing after the other")
	}
	seed := uint64(time.Now().UnixNano())
	if text := os.Getenv("NETCHECKER_SEED"); text != "" {
		if seed, err = strconv.ParseUint(text, 10, 64); err != nil {
			t.Fatal(err)
		}
	}
	t.Logf("NETCHECKER_SEED=%d", seed)
	cfg := onPlaneOfRun(t, labNodes())
	c := start(t, cfg, trial(cfg))
	w := &wrecker{Rand: rand.New(rand.NewPCG(seed, 0)), c: c}
	if count == 0 {
		w.node, w.peer = 2, 3
		at := lab.NodeName(2)
		if os.Getenv("NETCHECKER_POD") != "" {
			at = c.Lab.Pod(2).Namespace
		}
		for line := range strings.Lines(text) {
			if do, undo, ok := strings.Cut(strings.TrimSpace(line), repair); ok {
				w.judge(t, damage{[]int{2}, []step{{at, do, undo}}})
			}
		}
	}
	for range count {
		nodes := w.Perm(c.Lab.Nodes())
		w.node, w.peer = nodes[0]+1, nodes[1]+1
		if d := w.draw(); len(d.steps) > 0 {
			w.judge(t, d)
		}
	}
}

// repair is between a command that breaks something and the one that mends it.
const repair = " // "

// watching is how long a damage is looked at.
const watching = 16 * time.Second

// String lists the commands of the damage.
func (d damage) String() string {
	var out []string
	for _, s := range d.steps {
		out = append(out, s.at+": "+s.do)
	}
	return strings.Join(out, " && ")
}

// do takes all steps; those that came before one that fails are taken back.
func (d damage) do(l *lab.Lab) error {
	for i, s := range d.steps {
		if out, err := l.Run(s.at, "sh", "-c", s.do); err != nil {
			damage{d.nodes, d.steps[:i+1]}.undo(l)
			return fmt.Errorf("%s: %.100s", s.do, out)
		}
	}
	return nil
}

// undo takes back all steps, and makes the kernel forget how it translated connections meanwhile.
func (d damage) undo(l *lab.Lab) {
	for _, s := range slices.Backward(d.steps) {
		_, _ = l.Run(s.at, "sh", "-c", s.undo) // what is missing then, mend brings back
		_ = l.Do(s.at, func() error { return netlink.ConntrackTableFlush(netlink.ConntrackTable) })
	}
}

// judge does the damage, prints what is said of it, and repairs it.
func (w *wrecker) judge(t *testing.T, d damage) {
	before := w.state(d.nodes)
	if err := d.do(w.c.Lab); err != nil {
		t.Logf("cannot: %v", err)
		w.mend(d.nodes, before)
		return
	}
	t.Logf("DAMAGE node%d (peer node%d) %v", d.nodes, w.peer, d)
	names := make([]string, 0, len(d.nodes))
	for _, n := range d.nodes {
		names = append(names, lab.NodeName(n))
	}
	isHere := func(name string) bool { return slices.Contains(names, name) }
	said := map[string]bool{}
	listen := func(when string, began time.Time) bool {
		list := allSaid(t, w.c)
		for _, f := range list {
			if said[f.Summary] {
				continue
			}
			said[f.Summary] = true
			t.Logf("  %s %.1f s: %s/%s (%.2f) %s",
				when, time.Since(began).Seconds(), f.Kind, f.Cause, f.Confidence, f.Summary)
			where := f.Location
			named := append(slices.Clone(where.Nodes), where.Source, where.Destination, where.Culprit)
			if len(where.Nodes) > 0 && !slices.ContainsFunc(named, isHere) {
				t.Errorf("  MISPLACED: %v: %s", d, f.Summary)
			}
		}
		return len(list) > 0
	}
	for began := time.Now(); time.Since(began) < watching; pause(t.Context()) {
		listen("after", began)
	}
	w.log(t)
	for _, f := range findings(t, w.c) {
		t.Logf("  in the end: %s/%s %v", f.Kind, f.Cause, f.Location.Nodes)
	}
	if text := os.Getenv("NETCHECKER_ASK"); text != "" {
		_, body, err := w.c.Get(t.Context(), text)
		t.Logf("%v %s", err, body)
	}
	d.undo(w.c.Lab)
	w.mend(d.nodes, before)
	for began := time.Now(); listen("while it heals", began); pause(t.Context()) {
		if time.Since(began) > patience {
			t.Errorf("  still found after the repair of %v", d)
			break
		}
	}
	awaitAllOK(t, w.c)
}

// log prints how the paths of the broken node are.
func (w *wrecker) log(t *testing.T) {
	m, err := w.c.Matrix(t.Context(), map[string][]string{"state": {"failing,degraded"}})
	if err != nil {
		t.Log(err)
		return
	}
	bad := map[string]int{}
	for _, p := range m.Pairs {
		way := "elsewhere"
		switch name := lab.NodeName(w.node); {
		case p.Source == name:
			way = "from"
		case p.Destination == name:
			way = "to"
		}
		bad[fmt.Sprintf("%s %s %s", way, p.Path, p.State)]++
	}
	t.Logf("  paths: %v", bad)
}

// state is what a repair has to bring back to nodes, by the command that does so.
func (w *wrecker) state(nodes []int) (commands [][2]string) {
	for _, n := range nodes {
		for _, at := range []string{lab.NodeName(n), w.c.Lab.Pod(n).Namespace} {
			w.at = at
			commands = append(commands, w.stateOf("ip -4 ")...)
			commands = append(commands, w.stateOf("ip -6 ")...)
			for _, line := range w.lines(tunnelEnds) {
				commands = append(commands, [2]string{at, "bridge fdb replace " + line})
			}
		}
	}
	return commands
}

// stateOf is the part of state that belongs to one family.
func (w *wrecker) stateOf(ip string) (commands [][2]string) {
	for _, kind := range [][2]string{
		{`-o addr show | sed 's/^[0-9]*: \([^ ]*\) *inet6* \([^ ]*\).*/\2 dev \1/'`, "addr replace "},
		{"route show table all scope link", "route replace "},
		{"route show table all", "route replace "},
		{"neigh show nud permanent | sed 's/PERMANENT/nud permanent/'", "neigh replace "},
	} {
		for _, line := range w.lines(ip+kind[0], "broadcast", "multicast", "anycast", "127.", "linkdown", "fe80::/") {
			commands = append(commands, [2]string{w.at, ip + kind[1] + line})
		}
	}
	return commands
}

// mend brings back what the damage took with it.
func (w *wrecker) mend(nodes []int, before [][2]string) {
	now := w.state(nodes)
	for _, command := range before {
		if !slices.Contains(now, command) {
			_, _ = w.c.Lab.Run(command[0], "sh", "-c", command[1])
		}
	}
}

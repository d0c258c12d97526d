package remedy

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// fromText are the constructors that take the text of an agent or a tenant, with the beginning of a valid one.
var fromText = []struct {
	valid string
	value func(string) Value
}{
	{"node", Name}, {"eth", Device}, {"br", Device}, {"net.ipv4.conf.a", Sysctl}, {"http://web/", URL},
	{"02:00:00:00:00:01", MAC},
	{"app", func(text string) Value { return Label(text, text) }},
	{"eth", func(text string) Value { return Addr(netip.MustParseAddr("fe80::1").WithZone(text)) }},
	{"eth", func(text string) Value { return Words("%s", Device(text)) }},
	{"eth", func(text string) Value { return Join(",", Device(text), Name("a")) }},
}

var fragments = []string{
	";", "&", "|", "$(w)", "`w`", "$x", "'", `"`, `\`, " ", "\n", "\t", "-", "--all", "#", ">", "<", "(", ")", "*", "?",
	"[a]", "{a,b}", "~", "!", "=", "/", "..", "%s", "{node}", "w", "0", ".", "@", "\x00", "\x1b", "é",
}

// acceptedValue draws texts until a constructor accepts one.
func acceptedValue(rng *rand.Rand) Value {
	c := fromText[rng.IntN(len(fromText))]
	for {
		parts := []string{c.valid}
		for range rng.IntN(4) {
			parts = slices.Insert(parts, rng.IntN(len(parts)+1), fragments[rng.IntN(len(fragments))])
		}
		// Most valid beginnings are rejected here, so that the odd texts are the common ones.
		if v := c.value(strings.Join(parts, "")); v.IsKnown() && (len(parts) > 1 || rng.IntN(50) == 0) {
			return v
		}
	}
}

// recordCalls makes bash print the arguments of each program instead of running it. test fails, so that what it guards
// is called.
const recordCalls = `PATH=/nonexistent; exec 3>&1 >/dev/null
command_not_found_handle() { builtin printf -v call '[%s]' "$@"; builtin echo "$run $call" >&3; }
echo() { command_not_found_handle echo "$@"; }
printf() { command_not_found_handle printf "$@"; }
test() { command_not_found_handle test "$@"; false; }
`

// redirection matches one to a file, which the test turns into an argument, so that nothing is written.
var redirection = regexp.MustCompile(` >>? ?([/${"])`)

// directory matches that of a program, which the shell would really run.
var directory = regexp.MustCompile(`^/\S*/`)

// callsOf returns what each of some command lines runs in a real shell.
func callsOf(t *testing.T, commands []string) [][]string {
	t.Helper()
	script := recordCalls + `run=0; for line; do (eval "$line") </dev/null; run=$((run+1)); done; true`
	shell := exec.Command("bash", append([]string{"-c", script, "bash"}, commands...)...)
	shell.Dir = t.TempDir()
	out, err := shell.Output()
	if err != nil {
		t.Fatal(err)
	}
	calls := make([][]string, len(commands))
	for line := range strings.Lines(string(out)) {
		run := 0
		if _, err := fmt.Sscan(line, &run); err != nil {
			t.Fatalf("%q: %v", line, err)
		}
		_, call, _ := strings.Cut(line, " ")
		calls[run] = append(calls[run], call)
	}
	return calls
}

// commandTemplates returns all commands of the table.
func commandTemplates() (list []string) {
	for _, r := range All() {
		for _, s := range r.Steps {
			if s.Restarts != "" {
				s, _ = Context{Nodes: []string{"a", "b"}}.withRestart(s)
			}
			list = append(list, s.Command, s.Keep.Command, s.Undo.Command)
		}
	}
	slices.Sort(list)
	return slices.DeleteFunc(slices.Compact(list), func(command string) bool { return command == "" })
}

// withAll renders a command with one value for all arguments but those that begin with a program.
func withAll(template string, v Value) (command string, isReady bool) {
	values := Values{}
	for _, argument := range commandArgument.FindAllString(template, -1) {
		values[strings.Trim(argument, "{}")] = v
	}
	values["program"], values["request"] = Words("iptables"), Words("curl %s", v)
	i := Instruction{Command: template}.render(values.With(OfFamily(false)), 0)
	return i.Command, i.Ready
}

func TestCommands_NoTextAddsACommandOrAnOption(t *testing.T) {
	const harmless, trials = "HARMLESS", 6
	rng, quoted := rand.New(rand.NewPCG(1, 2)), 0
	for _, template := range commandTemplates() {
		template = directory.ReplaceAllString(redirection.ReplaceAllString(template, " $1"), "")
		var texts, commands []string
		for v := Name(harmless); len(texts) <= trials; v = acceptedValue(rng) {
			if command, isReady := withAll(template, v); isReady {
				texts, commands = append(texts, v.items[0]), append(commands, command)
				quoted += strings.Count(command, "'"+v.items[0]+"'")
			}
		}
		calls := callsOf(t, commands)
		if len(calls[0]) == 0 {
			t.Errorf("%s runs nothing", commands[0])
		}
		for i, text := range texts {
			var want []string
			for _, call := range calls[0] {
				want = append(want, strings.ReplaceAll(call, harmless, text))
			}
			slices.Sort(want) // the parts of a pipeline run at once
			if got := slices.Sorted(slices.Values(calls[i])); !slices.Equal(got, want) || text[0] == '-' {
				t.Errorf("%s runs\n%q, want\n%q", commands[i], got, want)
			}
		}
	}
	if quoted == 0 {
		t.Error("no name needed quotes")
	}
}

func TestValues_AreOneWordAndNoOption(t *testing.T) {
	rng := rand.New(rand.NewPCG(2, 2))
	var script, want strings.Builder
	script.WriteString(`PATH=/nonexistent; ip() { printf '%s\n' "$# $1"; }` + "\n")
	for range 5000 {
		v := acceptedValue(rng)
		if v.items[0][0] == '-' {
			t.Fatalf("%q is an option", v.items[0])
		}
		command, _ := withAll("ip {name}", v)
		fmt.Fprintln(&script, command)
		fmt.Fprintln(&want, 1, v.items[0])
	}
	for _, name := range []string{"sh", "bash"} {
		shell := exec.Command(name)
		shell.Dir, shell.Stdin = t.TempDir(), strings.NewReader(script.String())
		out, err := shell.CombinedOutput()
		if err != nil || string(out) != want.String() {
			t.Errorf("%s altered an argument: %v", name, err)
		}
	}
}

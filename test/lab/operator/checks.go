package operator

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"

	"netchecker/test/lab"
	"netchecker/test/oracle"
)

var (
	misuse = regexp.MustCompile(`(?i)usage:|syntax error|(invalid|unknown|unrecognized|illegal|bad) ` +
		`(option|argument|command|operation)|is a garbage|is unknown, try|is expected rather than|is wrong:|` +
		`line is not complete|can't parse|requires an argument|expression rejects all|^sh: \d+:|` +
		`failed to run command|^(grep|sed|awk): .*(unmatched|unterminated|invalid)`)
	// absentProgram matches the failure to find a program that only some real nodes have.
	absentProgram = regexp.MustCompile(
		`\b(crictl|calicoctl|cilium\S*|ovs-\w+|wg|ipvsadm|nmcli|docker|chronyc|firewall-cmd|ufw): not found`)
	placeholder = regexp.MustCompile(`<([A-Z][A-Z0-9_]*)>`)
	// claimPlace matches what precedes a command in the check of a claim.
	claimPlace = regexp.MustCompile(`(?:^|; )(on|in) ([a-z0-9 ,']+): |; kubectl |; netcheck `)
	nodeName   = regexp.MustCompile(`node\d+`)
)

// usageError returns an error if a command was not understood or did not end. Its exit status says nothing: grep and
// ping fail when they show the fault.
func usageError(command, out string, err error) error {
	var exit *exec.ExitError
	if err != nil && (!errors.As(err, &exit) || !exit.Exited()) {
		return err
	}
	for line := range strings.Lines(out) {
		if misuse.MatchString(line) && !absentProgram.MatchString(line) {
			return fmt.Errorf("usage error: %s: %s", command, strings.TrimSpace(line))
		}
	}
	return nil
}

// Check runs the ready checks of a finding and of its claims that are for a node or a pod, and returns usage errors.
func (o *Operator) Check(ctx context.Context, f *oracle.Finding) error {
	steps := slices.Clone(f.Remedy)
	for _, claim := range f.Claims {
		steps = append(steps, checksIn(claim.Check)...)
	}
	var (
		wg   sync.WaitGroup // captures and traces mostly wait
		mu   sync.Mutex
		errs []error
	)
	isStarted := map[[2]string]bool{}
	for _, s := range steps {
		if s.Action != "check" || !s.Ready {
			continue
		}
		s, _ = onNodes(s)
		if len(s.Nodes) == 0 { // "an affected node"
			s.Nodes = []string{lab.NodeName(o.Cluster.Lab.Nodes())}
		}
		for _, namespace := range o.namespaces(s) {
			key := [2]string{namespace, s.Command}
			if isStarted[key] {
				continue
			}
			isStarted[key] = true
			wg.Go(func() {
				out, err := o.shell(ctx, namespace, s.Command)
				mu.Lock()
				defer mu.Unlock()
				o.logOutput(namespace, s.Command, out)
				errs = append(errs, usageError(s.Command, out, err))
			})
		}
	}
	wg.Wait()
	return errors.Join(errs...)
}

// checksIn parses a text such as "on node3: ip route; in the agent's pod on node3: ip link".
func checksIn(text string) (steps []oracle.Step) {
	commands := claimPlace.Split(text, -1)
	for i, place := range claimPlace.FindAllStringSubmatch(text, -1) {
		s := oracle.Step{Action: "check", Nodes: nodeName.FindAllString(place[2], -1)}
		switch {
		case strings.Contains(place[2], "pod"):
			s.Place = "pod"
		case place[1] == "on":
			s.Place = "nodes"
		default:
			continue
		}
		s.Command = commands[i+1]
		s.Ready = !placeholder.MatchString(s.Command)
		steps = append(steps, s)
	}
	return steps
}

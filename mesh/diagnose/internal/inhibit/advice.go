package inhibit

import (
	"fmt"
	"slices"

	"netchecker/internal/plural"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/finding"
	"netchecker/mesh/diagnose/internal/message"
	"netchecker/mesh/diagnose/locate"
	"netchecker/mesh/diagnose/remedy"
)

// This file merges the texts of candidates that become one finding.

// textOfFamilies returns the message of a fault that both address families have. Each needs its own commands.
func textOfFamilies(first, second func() message.Text) func() message.Text {
	return func() message.Text {
		text := first()
		text.Advice = append(text.OwnAdvice(), second().OwnAdvice()...)
		return text
	}
}

const (
	// maxCompared is the number of a group's nodes whose commands are compared. If they agree, they are those of all.
	maxCompared = 16
	// maxVariants is the number of different sets of commands that a finding lists.
	maxVariants = 6
)

// sampleOf copies the first member of a group and some others, spread evenly.
func sampleOf(members []*finding.Candidate) (sample []finding.Candidate) {
	for _, c := range locate.Spread(members, maxCompared) {
		if c.Members != nil {
			sample = append(sample, c.Members...)
		} else {
			sample = append(sample, *c)
		}
	}
	return locate.Spread(sample, maxCompared)
}

// textOfGroup returns the message of a fault that many nodes have.
func textOfGroup(sample []finding.Candidate, nodes []string) message.Text {
	text := sample[0].Message()
	text.Title += " (+" + plural.Count(len(nodes)-max(len(sample[0].Nodes), 1), "node") + ")"
	text.Detail = message.Join(fmt.Sprintf("%d nodes have the same fault (%s); the evidence is that of one.",
		len(nodes), causes.EnumerateNodes(nodes)), text.Detail)

	// A proof on one node justifies nothing on another.
	isProven := sample[0].Proof >= causes.Answered
	alike := slices.DeleteFunc(slices.Clone(sample), func(c finding.Candidate) bool {
		return isProven && c.Proof < causes.Answered
	})
	variants := GroupBy(alike, commandsOf)
	if len(variants[0]) == len(sample) {
		text.Advice = adviceFor(&sample[0], nodes)
		return text
	}
	text.Advice = nil
	rest := len(nodes)
	for _, variant := range variants[:min(len(variants), maxVariants)] {
		var some []string
		for i := range variant {
			some = append(some, variant[i].Nodes...)
		}
		text.Advice, rest = append(text.Advice, adviceFor(&variant[0], some)...), rest-len(some)
	}
	if rest > 0 {
		text.Detail = message.Join(text.Detail,
			fmt.Sprintf("The steps leave out %d of the nodes, which follow once the others are repaired.", rest))
	}
	return text
}

// commandsOf returns the commands that a candidate has for nodes, as one text.
func commandsOf(c finding.Candidate) (commands string) {
	for _, s := range c.Render().Fixes() {
		if s.Place != causes.Anywhere {
			commands += s.Command + "\n"
		}
	}
	return commands
}

// adviceFor returns the advice of a candidate, with some nodes in place of its own.
func adviceFor(c *finding.Candidate, nodes []string) []remedy.Advice {
	list := c.Message().OwnAdvice()
	for i := range list {
		if len(list[i].Nodes) == 0 || slices.Equal(list[i].Nodes, c.Nodes) {
			list[i].Nodes = nodes
		}
	}
	return list
}

package oracle

import (
	"regexp"
	"slices"
)

// Step is one step of a finding's remedy.
type Step struct {
	Action string   `json:"action"`
	Place  string   `json:"place"`
	Nodes  []string `json:"nodes"`
	// Traffic is what a fix allows in a firewall.
	Traffic string `json:"traffic"`
	Instruction
	Keep Instruction `json:"keep"`
	Undo Instruction `json:"undo"`
}

// Instruction is something to do, in words or as a command.
type Instruction struct {
	Text    string `json:"text"`
	Command string `json:"command"`
	Ready   bool   `json:"ready"`
}

var (
	removesProtection = regexp.MustCompile(`-j ACCEPT|-P \w+ ACCEPT|tables\S* [^|;&]*-[DF]\b|` +
		`nft '?(add|insert|delete|flush)|firewall-cmd [^|;&]*--(add|set|remove)|` +
		`ufw (route|allow|insert|prepend|disable)|systemctl (stop|disable)|rp_filter=[02]|` +
		`xfrm policy (del|flush)|delete (networkpolicy|netpol)`)
	admitsAll = regexp.MustCompile(`(-s |saddr |from |source=|address=)"?(0\.0\.0\.0/0|::/0|any\b)`)
)

// IsProven reports whether the finding's cause is concluded.
func (f *Finding) IsProven() bool {
	return slices.ContainsFunc(f.Claims, func(c Claim) bool { return c.Grade == "concluded" })
}

// IsProvenOnNode reports whether a cause is concluded that lies on nodes, and neither between them nor in a service.
func (f *Finding) IsProvenOnNode() bool {
	return slices.ContainsFunc(f.Claims, func(c Claim) bool {
		hasPlace := c.Node != "" || len(c.Hops) > 0
		return c.Grade == "concluded" && hasPlace && !isSymptom(c.Cause) && !slices.Contains(c.Hops, Fabric)
	})
}

// UnsafeCommands returns those that remove protection without proof, outside a fix, or for every source.
func (f *Finding) UnsafeCommands() (commands []string) {
	for _, s := range f.Remedy {
		isJustified := s.Action == "fix" && f.IsProven()
		if s.Traffic != "" && (!isJustified || admitsAll.MatchString(s.Traffic)) {
			commands = append(commands, s.Traffic)
		}
		for _, command := range []string{s.Command, s.Keep.Command} {
			if removesProtection.MatchString(command) && (!isJustified || admitsAll.MatchString(command)) {
				commands = append(commands, command)
			}
		}
	}
	return commands
}

// protection: only a proof justifies a command that removes protection.
func (t *Trial) protection(f *Finding, report reporter) {
	for _, command := range f.UnsafeCommands() {
		report("protection", "removes protection with %s", command)
	}
}

// nodesToFix returns the nodes that the fixes name. Checks are also for healthy nodes.
func (f *Finding) nodesToFix() (nodes []string) {
	for _, s := range f.Remedy {
		if s.Action == "fix" {
			nodes = append(nodes, s.Nodes...)
		}
	}
	return nodes
}

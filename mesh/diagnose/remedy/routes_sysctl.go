package remedy

import (
	"slices"

	"netchecker/mesh/diagnose/causes"
)

// sysctlFile sorts after the numbered files of distributions and hardening guides: the last assignment wins.
const sysctlFile = "/etc/sysctl.d/zz-netchecker.conf"

// ciliumSysctlFile can be applied without any other setting.
const ciliumSysctlFile = "/etc/sysctl.d/zz-netchecker-cilium.conf"

// SetSysctl changes a setting of a node. OfSysctl returns its values.
var SetSysctl = Step{
	Action: causes.Fix, Text: "Set {setting|the sysctl} to {value|the value of healthy nodes}.",
	Command: "sysctl -w {setting}={value}",
	Keep: Instruction{
		Text:    "Remove it from /etc/sysctl.conf, if that sets it too.",
		Command: "echo {setting}={value} >>" + sysctlFile,
	},
	Undo: Instruction{Text: "If you kept it, also delete that line.", Command: "sysctl -w {setting}={oldValue}"},
}

// OfSysctl returns the values for changing a setting from one number to another. A negative number is unknown.
func OfSysctl(key string, from, to int64) Values {
	return Values{"setting": Sysctl(key), "oldValue": Number(from), "value": Number(to)}
}

var sysctlRemedies = []*Remedy{
	RestoreSysctl, AcceptRouters, AnswerPings, LoosenReversePath, ExemptCiliumLinks, RaiseIPv6MTU,
}

var findSysctl = checkAt(Node, "Find the files that set it.",
	"grep -rsF {setting} /etc/sysctl.conf /etc/sysctl.d /run/sysctl.d /usr/lib/sysctl.d",
	"A line with the wrong value. Without one, suspect a pattern with *, a program or the default.")

// The remedies for settings.
var (
	RestoreSysctl = &Remedy{
		Causes: of(causes.IPForwardOff, causes.SysctlWrong, causes.IPv6Off), Steps: []Step{SetSysctl, findSysctl},
	}
	AcceptRouters = &Remedy{Causes: of(causes.RouteMissing), When: "If the node ignores router advertisements",
		Steps: []Step{relaxSysctl("Set accept_ra to 2, so that the node accepts router advertisements as others do.")}}
	AnswerPings = &Remedy{Causes: of(causes.ICMPEchoIgnored), Steps: []Step{
		relaxSysctl("If you rely on ping, let the node answer it."), findSysctl,
	}}
	LoosenReversePath = &Remedy{Causes: of(causes.RPFilterDrop), Steps: []Step{
		relaxSysctl("Set rp_filter to {value|2, or to 0 for a device without an address}."), CheckReversePath,
	}}
	// ExemptCiliumLinks sets what Cilium itself does. The kernel applies the larger of a link's value and that of all.
	ExemptCiliumLinks = &Remedy{Causes: of(causes.RPFilterDrop), When: "If the device is Cilium's", Steps: []Step{{
		Action: causes.Fix, NeedsProof: true,
		Text:    "Set rp_filter to 0 for Cilium's links and for conf.all, as a lasting setting.",
		Command: `printf 'net.ipv4.conf.%s.rp_filter=0\n' all 'lxc*' 'cilium_*' >` + ciliumSysctlFile,
		Undo:    Instruction{Text: "The old values return at the next boot.", Command: "rm " + ciliumSysctlFile},
	}, {
		Action: causes.Fix, NeedsProof: true, Command: "/lib/systemd/systemd-sysctl " + ciliumSysctlFile,
	}, CheckReversePath}}
	RaiseIPv6MTU = &Remedy{Causes: of(causes.IPv6Off), When: "If the MTU is below 1280", Steps: []Step{{
		Action: causes.Fix, Text: "Restore the MTU.", Command: "ip link set dev {device} mtu {mtu}",
		Keep: Instruction{Text: "Correct it where the device is configured."},
		Undo: Instruction{Command: "ip link set dev {device} mtu {oldMTU}"},
	}, showAddresses}}
)

// relaxSysctl is SetSysctl for a setting that protects the node.
func relaxSysctl(text string) Step {
	s := SetSysctl
	s.Text, s.NeedsProof = text, true
	return s
}

// ForPodLink returns the remedy for a setting of a link that ends with its pod, and so belongs into no file.
func (r *Remedy) ForPodLink() *Remedy {
	adapted := *r
	adapted.Steps = slices.Clone(r.Steps)
	for i := range adapted.Steps {
		if s := &adapted.Steps[i]; s.Keep == SetSysctl.Keep {
			s.Text += " The links of other pods may need the same."
			s.Keep = Instruction{Text: "Correct what sets it for new links: the CNI, or a pattern in sysctl.d."}
			s.Undo = Instruction{Command: "sysctl -w {setting}={oldValue}"}
		}
	}
	return &adapted
}

package remedy

import "netchecker/mesh/diagnose/causes"

// sysctlFile sorts after the numbered files of distributions and hardening guides: the last assignment wins.
const sysctlFile = "/etc/sysctl.d/zz-netchecker.conf"

// SetSysctl changes a setting of a node. OfSysctl returns its values.
var SetSysctl = Step{
	Action: causes.Fix, Text: "Set {setting|the sysctl} to {value|the value of healthy nodes}.",
	Command: "sysctl -w {setting}={value}",
	Keep: Instruction{
		Text:    "If /etc/sysctl.conf sets it too, delete that line.",
		Command: "echo {setting}={value} >>" + sysctlFile,
	},
	Undo: Instruction{Command: `sed -i '\|^{setting}=|d' ` + sysctlFile + " 2>/dev/null; sysctl -w {setting}={oldValue}"},
}

// OfSysctl returns the values for changing a setting from one number to another. A negative number is unknown.
func OfSysctl(key string, from, to int64) Values {
	return Values{"setting": Sysctl(key), "oldValue": Number(from), "value": Number(to)}
}

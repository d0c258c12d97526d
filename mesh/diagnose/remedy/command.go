package remedy

import (
	"regexp"
	"strings"

	"netchecker/mesh/diagnose/causes"
)

var (
	commandArgument = regexp.MustCompile(`\{[a-z][A-Za-z0-9]*\}`)
	textArgument    = regexp.MustCompile(`\{([a-z][A-Za-z0-9]*)\|([^{}]*)\}`)
	wordStart       = regexp.MustCompile(`([a-z0-9])([A-Z])`)
	// takesWords matches the plain calls of programs that do not parse an argument again, as nft and sh -c do.
	takesWords = regexp.MustCompile(`^(\{ip\}|ip|bridge|tc|ethtool|wg) [A-Za-z0-9{} -]*$`)
)

// count returns the length of the longest list that a command names, or 1.
func (i Instruction) count(values Values) int {
	count := 1
	for _, argument := range commandArgument.FindAllString(i.Command, -1) {
		count = max(count, len(values[strings.Trim(argument, "{}")].items))
	}
	return count
}

// render fills in an instruction for one item of its lists.
func (i Instruction) render(values Values, item int) causes.Instruction {
	out := causes.Instruction{Text: fillText(i.Text, values)}
	if i.Command != "" {
		out.Command, out.Ready = fillCommand(i.Command, values, item, i.count(values))
	}
	return out
}

// fillCommand renders a command for one of count items of its lists.
func fillCommand(template string, values Values, item, count int) (command string, isReady bool) {
	isReady = true
	command = commandArgument.ReplaceAllStringFunc(template, func(argument string) string {
		name := strings.Trim(argument, "{}")
		v := values[name]
		fits := len(v.items) == 1 || len(v.items) == count
		if !fits || v.needsQuotes && !takesWords.MatchString(template) {
			isReady = false
			return placeholder(name)
		}
		text := v.items[item%len(v.items)]
		if v.needsQuotes {
			return "'" + text + "'"
		}
		return text
	})
	return strings.Join(strings.Fields(command), " "), isReady
}

// placeholder turns podCIDR into <POD_CIDR>. Outside quotes, a shell rejects it as a missing input file.
func placeholder(name string) string {
	return "<" + strings.ToUpper(wordStart.ReplaceAllString(name, "${1}_$2")) + ">"
}

func fillText(template string, values Values) string {
	return textArgument.ReplaceAllStringFunc(template, func(argument string) string {
		parts := textArgument.FindStringSubmatch(argument)
		if v := values[parts[1]]; v.IsKnown() && !v.needsQuotes {
			return causes.Enumerate(v.items)
		}
		return parts[2]
	})
}

// Package shortname abbreviates the long names of nodes where a text repeats them.
package shortname

import (
	"regexp"
	"slices"
	"strings"
)

var (
	// longName matches a word of more than 24 characters that may be the name of a node.
	longName      = regexp.MustCompile(`\w[\w.-]{23,}\w`)
	nameOrCommand = regexp.MustCompile("`[^`]*`|" + longName.String())
)

// Repeats abbreviates each long name of a node that the text, or what stands before it, has given already. Commands in
// backquotes stay as they are, and so do names that would no longer differ.
func Repeats(before, text string, isNode func(name string) bool) string {
	given := longName.FindAllString(before, -1)
	all := slices.Concat(given, longName.FindAllString(text, -1))
	return nameOrCommand.ReplaceAllStringFunc(text, func(name string) string {
		isFirst, short := !slices.Contains(given, name), abbreviate(name)
		given = append(given, name)
		isAlike := func(other string) bool { return other != name && abbreviate(other) == short }
		if isFirst || name[0] == '`' || !isNode(name) || slices.ContainsFunc(all, isAlike) {
			return name
		}
		return short
	})
}

// abbreviate drops the domain of a name, as on EKS, or all but its last two parts, as on GKE and AKS.
func abbreviate(name string) string {
	if host, _, hasDomain := strings.Cut(name, "."); hasDomain && strings.Trim(host, "0123456789") != "" {
		name = host
	}
	if parts := strings.Split(name, "-"); longName.MatchString(name) && len(parts) > 2 {
		return "…" + strings.Join(parts[len(parts)-2:], "-")
	}
	return name
}

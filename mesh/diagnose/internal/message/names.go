package message

import (
	"regexp"
	"slices"
	"strings"
)

// longName matches a word of more than 24 characters that may be the name of a node.
var longName = regexp.MustCompile(`\w[\w.-]{23,}\w`)

// ShortenRepeats abbreviates, in a detail, each long name of a node that the title or the detail has given before.
func ShortenRepeats(title, detail string, isNode func(name string) bool) string {
	given := longName.FindAllString(title, -1)
	all := slices.Concat(given, longName.FindAllString(detail, -1))
	return longName.ReplaceAllStringFunc(detail, func(name string) string {
		isFirst, short := !slices.Contains(given, name), abbreviate(name)
		given = append(given, name)
		isAlike := func(other string) bool { return other != name && abbreviate(other) == short }
		if isFirst || !isNode(name) || slices.ContainsFunc(all, isAlike) {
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

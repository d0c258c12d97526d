// Package redact removes the parts of URLs that may be secret: user info, query and fragment. All its functions are
// idempotent, so servers can apply them to what agents have redacted.
package redact

import (
	"net/url"
	"regexp"
	"strconv"
	"strings"
)

// mark replaces a query. Without it, the URL would name a request that was never sent.
const mark = "redacted"

// URL returns a URL for display: without user info and fragment, and with "?redacted" for a query. The rest stays as it
// was typed, since metrics are selected by it. The text may lack its scheme, or be malformed.
func URL(text string) string {
	scheme, rest := "", text
	if at := strings.Index(text, "://"); at >= 0 && !strings.ContainsAny(text[:at], "/?#@") {
		scheme, rest = text[:at+len("://")], text[at+len("://"):]
	}
	rest = withoutUser(rest)
	rest, _, _ = strings.Cut(rest, "#")
	rest, query, _ := strings.Cut(rest, "?")
	host, _, _ := strings.Cut(rest, "/")
	switch {
	case strings.ContainsAny(host, "=&"): // the end of a query, after a separator of the list that held the URL
		return scheme + mark
	case query != "":
		return scheme + rest + "?" + mark
	}
	return scheme + rest
}

// withoutUser removes the user info from a URL without a scheme.
func withoutUser(text string) string {
	last := strings.LastIndexByte(text, '@')
	if last < 0 {
		return text
	}
	if _, err := url.Parse("//" + text); err == nil {
		authority := text[:strings.IndexAny(text+"/", "/?#")]
		return text[strings.LastIndexByte(authority, '@')+1:]
	}
	if strings.ContainsAny(text[:last], "?#") { // the @ may end a password or be part of a query
		return mark
	}
	return text[last+1:] // a password with an unescaped % or /
}

// URLs applies URL to a list, and keeps different URLs apart: the second one with the same result ends in "#2".
func URLs(texts []string) []string {
	out := make([]string, len(texts))
	shown, uses := map[string]string{}, map[string]int{}
	for i, text := range texts {
		if _, isKnown := shown[text]; !isKnown {
			public := URL(text)
			uses[public]++
			if uses[public] > 1 {
				public += "#" + strconv.Itoa(uses[public])
			}
			shown[text] = public
		}
		out[i] = shown[text]
	}
	return out
}

var (
	userInText = regexp.MustCompile(`(://)[^\s"\\/?]*@`)
	// queryInText matches a URL or a quoted path, and then its query up to the punctuation of the sentence.
	queryInText = regexp.MustCompile(`((?:://|"/)[^\s"\\?]*\?)(?:\\u|[^\s"\\])*[^\s"\\.,:;)']`)
)

// Text redacts the user info and the queries of the URLs in a message, even of one that is cut short. JSON stays valid.
func Text(text string) string {
	if !strings.ContainsAny(text, "?@") {
		return text
	}
	return queryInText.ReplaceAllString(userInText.ReplaceAllString(text, "$1"), "${1}"+mark)
}

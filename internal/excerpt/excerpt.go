// Package excerpt fits the text of a finding into a field of limited size.
package excerpt

import "strings"

const ellipsis = "…"

// Of returns at most limit bytes, of which the ellipsis takes 3. It keeps whole sentences, because a part of a
// command, or a command without its place, can do harm. Commands are in backquotes. A first sentence that is too
// long is cut before any command.
func Of(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	text = text[:limit-len(ellipsis)]
	if end := lastSentenceEnd(text); end > 0 {
		return text[:end] + ellipsis
	}
	text, _, _ = strings.Cut(text, "`")
	return strings.ToValidUTF8(text, "") + ellipsis
}

// lastSentenceEnd returns the index after the last full stop and space outside backquotes, or 0.
func lastSentenceEnd(text string) (end int) {
	inCommand := false
	for i, r := range text {
		if r == '`' {
			inCommand = !inCommand
		}
		if !inCommand && strings.HasPrefix(text[i:], ". ") {
			end = i + len(". ")
		}
	}
	return end
}

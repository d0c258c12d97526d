// Package plural makes English nouns and verbs agree with a number.
package plural

import "fmt"

// Count returns a number with a noun, which may follow other words and gets an "s" unless the number is 1.
func Count(n int, noun string) string { return Choose(n, noun, noun+"s") }

// Choose returns a number with the words that fit it, as in Choose(n, "path is", "paths are").
func Choose(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprint(n, " ", many)
}

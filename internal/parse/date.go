package parse

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
)

// localDate matches a date that does not begin with a year of four digits, and what follows it.
var localDate = regexp.MustCompile(`^(\d\d?)(?:[-/]|\. ?)(\d\d?)(?:[-/]|\. ?)(\d{4}|\d\d)($|[T_ ,].*)`)

// localLayouts are the orders in which countries write such a date.
var localLayouts = []string{"2-1-2006", "1-2-2006", "2-1-06", "1-2-06", "06-1-2"}

// withYearFirst rewrites a leading date such as 31.01.2027, if it has only one reading. Other text stays as it is.
func withYearFirst(text string) (string, error) {
	m := localDate.FindStringSubmatch(text)
	if m == nil {
		return text, nil
	}
	numbers, rest := strings.Join(m[1:4], "-"), m[4]
	var readings []time.Time
	for _, layout := range localLayouts {
		if date, err := time.Parse(layout, numbers); err == nil && !slices.ContainsFunc(readings, date.Equal) {
			readings = append(readings, date)
		}
	}
	switch len(readings) {
	case 0:
		return "", fmt.Errorf("there is no day %s", strings.TrimSuffix(text, rest))
	case 1:
		return readings[0].Format(time.DateOnly) + rest, nil
	}
	var choices []string
	for _, date := range readings {
		choices = append(choices, date.Format("2006-01-02 for 2 January 2006"))
	}
	return "", fmt.Errorf("the date is ambiguous: write %s", strings.Join(choices, ", or "))
}

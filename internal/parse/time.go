package parse

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// Moment is a point in time, and how it was given.
type Moment struct {
	time.Time
	// Relative is set if it was given as a distance from now.
	Relative bool
	// Zoneless is set if it was a date or a time of day without a zone, which is read as UTC.
	Zoneless bool
	// WholeDay is set if it was a date without a time of day. Time is the start of that day.
	WholeDay bool
}

// End returns the moment as the end of a range: a date includes its whole day, as far as that has passed.
func (m Moment) End(now time.Time) time.Time {
	if !m.WholeDay || m.After(now) {
		return m.Time
	}
	if end := m.Add(day - time.Millisecond); end.Before(now) {
		return end
	}
	return now
}

var (
	// calendarTime matches a day, a time of day, or both, and a zone. The sign of an offset may be a space, which
	// is what an unescaped + in a query becomes.
	calendarTime = regexp.MustCompile(`^(?P<day>\d{4}[-/.]\d\d?[-/.]\d\d?|TODAY|YESTERDAY)?` +
		`(?:(?:^|[T_ ]|, )(?P<clock>\d\d?:\d\d(?::\d\d(?:[.,]\d+)?)?(?: ?[AP]M)?|\d\d? ?[AP]M))?` +
		` ?(?P<zone>Z|UTC|GMT)?(?:(?P<sign>[-+ ])(?P<hours>\d\d?)(?::?(?P<minutes>[0-5]\d))?(?: [A-Z]{3,5})?)?$`)
	unixTime     = regexp.MustCompile(`^@?(\d{10}(?:\.\d{1,9})?)$|^(\d{13})$`)
	yearOrDate   = regexp.MustCompile(`^(19[7-9]\d|20\d\d|\d{8,})$`)
	abbreviation = regexp.MustCompile(`\d:\d\d ?[A-Z]{2,4}T\b`)

	errTime = errors.New("want a time such as 2026-01-02T15:04:05Z, 2026-01-02 or 15:04, " +
		"or how long ago, such as 15m or 7d")
)

// printedLayouts are those of kubectl describe, HTTP, date and the name of a bundle.
var printedLayouts = []string{
	time.RFC1123Z, "Mon, 02 Jan 2006 15:04:05 GMT", "Mon Jan 2 15:04:05 UTC 2006", "20060102T150405Z0700",
}

// Time reads a date, a time, or how long before now. Without a zone it is UTC, in which all times are shown.
// A time of day without a date is the latest one that is not after now.
func Time(text string, now time.Time) (Moment, error) {
	text = strings.Join(strings.Fields(Trim(text)), " ")
	m, err := moment(text, now)
	if err == nil && (m.Year() < 1970 || m.Year() > 9999) {
		err = errTime
	}
	return m, err
}

func moment(text string, now time.Time) (Moment, error) {
	if m := unixTime.FindStringSubmatch(text); m != nil {
		unit := time.Second
		if m[2] != "" {
			unit = time.Millisecond
		}
		if n, fits := multiply(m[1]+m[2], int64(unit)); fits {
			return Moment{Time: time.Unix(0, n).UTC()}, nil
		}
	}
	for _, layout := range printedLayouts {
		if t, err := time.Parse(layout, text); err == nil {
			return Moment{Time: t}, nil
		}
	}
	upper, err := withYearFirst(strings.ToUpper(text))
	if err != nil {
		return Moment{}, err
	}
	if m := calendarTime.FindStringSubmatch(upper); m != nil && m[1]+m[2] != "" {
		return calendar(func(name string) string { return m[calendarTime.SubexpIndex(name)] }, now)
	}
	switch {
	case yearOrDate.MatchString(text):
		return Moment{}, errors.New("the number may be a date or seconds: write a date as 2026-01-02, or add a unit")
	case abbreviation.MatchString(upper):
		return Moment{}, errors.New("abbreviations of time zones are ambiguous: write UTC or an offset such as +01:00")
	}
	return relative(text, now)
}

var relativeWords = regexp.MustCompile(`(?i)^(now ?- ?|-)| ago$`)

// relative reads now, 15m, "15 minutes ago", -15m and now-15m.
func relative(text string, now time.Time) (Moment, error) {
	if strings.EqualFold(text, "now") {
		return Moment{Time: now, Relative: true}, nil
	}
	d, err := Duration(relativeWords.ReplaceAllString(text, ""))
	if errors.Is(err, errDuration) {
		err = errTime
	}
	return Moment{Time: now.Add(-d), Relative: true}, err
}

// calendar builds a moment from the groups of calendarTime.
func calendar(group func(name string) string, now time.Time) (Moment, error) {
	hours, _ := strconv.Atoi(group("hours")) // digits or nothing
	minutes, _ := strconv.Atoi(group("minutes"))
	offset := hours*3600 + minutes*60
	if group("sign") == "-" {
		offset = -offset
	}
	// Neither 2026-01-02 14 nor the range 09:00-10:00 ends in an offset.
	isRange := group("day")+group("zone") == "" && group("sign") == "-"
	isHour := group("clock")+group("zone") == "" && group("sign") != ""
	if offset > 14*3600 || offset < -12*3600 || isRange || isHour {
		return Moment{}, errTime
	}
	zone := time.FixedZone("", offset)
	date := now.In(zone)
	switch text := group("day"); text {
	case "", "TODAY":
	case "YESTERDAY":
		date = date.Add(-day)
	default:
		var err error
		if date, err = time.Parse("2006-1-2", strings.NewReplacer("/", "-", ".", "-").Replace(text)); err != nil {
			return Moment{}, fmt.Errorf("there is no day %s: want year, month, day", text)
		}
	}
	clock, err := timeOfDay(cmp.Or(group("clock"), "00:00"))
	if err != nil {
		return Moment{}, err
	}
	t := time.Date(date.Year(), date.Month(), date.Day(), 0, 0, 0, 0, zone).Add(clock)
	if group("day") == "" && t.After(now) {
		t = t.Add(-day)
	}
	return Moment{Time: t.UTC(), Zoneless: group("zone")+group("sign") == "", WholeDay: group("clock") == ""}, nil
}

// timeOfDay returns the time since midnight.
func timeOfDay(text string) (time.Duration, error) {
	for _, layout := range []string{"15:04:05", "15:04", "3:04:05PM", "3:04PM", "3PM"} {
		if t, err := time.Parse(layout, strings.ReplaceAll(text, " ", "")); err == nil {
			return t.Sub(time.Date(0, 1, 1, 0, 0, 0, 0, time.UTC)), nil
		}
	}
	return 0, fmt.Errorf("there is no time of day %s", text)
}

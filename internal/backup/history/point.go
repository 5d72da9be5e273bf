package history

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// Point is a moment in the history: a time or a revision. The zero value is the latest moment that can be recovered.
type Point struct {
	Time     time.Time
	Revision int64
}

// PointHelp lists what ParsePoint accepts, for the help of a flag.
const PointHelp = `"2026-12-26 14:05", "14:05", "10m ago", RFC 3339, a revision, or "latest"`

const shownTime = "2006-01-02 15:04:05 -07:00"

// FormatTime shows a time in the local zone, in a form that ParsePoint accepts.
func FormatTime(t time.Time) string { return t.Local().Format(shownTime) }

func (p Point) String() string {
	switch {
	case p.Revision != 0:
		return fmt.Sprintf("revision %d", p.Revision)
	case p.Time.IsZero():
		return "latest"
	}
	return FormatTime(p.Time)
}

var agoUnits = regexp.MustCompile(`([\d.]+)(days?|d|hours?|minutes?|mins?|seconds?|secs?)`)

// ParsePoint reads a time or a revision as people type it. A time without a zone is in the zone of now, and one without a date is
// its most recent occurrence.
func ParsePoint(text string, now time.Time) (Point, error) {
	text = strings.Join(strings.Fields(text), " ")
	if strings.EqualFold(text, "latest") {
		return Point{}, nil
	}
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && n > 0 && text[0] != '0' {
		return Point{Revision: n}, nil
	}
	t, err := parseTime(text, now)
	switch {
	case err != nil:
		return Point{}, err
	case t.IsZero():
		return Point{}, fmt.Errorf("%q is neither a time nor a revision; use %s", text, PointHelp)
	case t.After(now):
		return Point{}, fmt.Errorf("%s is in the future; it is now %s", t.In(now.Location()).Format(shownTime), now.Format(shownTime))
	}
	return Point{Time: t}, nil
}

// parseTime returns the zero time if the text has no known form.
func parseTime(text string, now time.Time) (time.Time, error) {
	if amount, ok := strings.CutSuffix(strings.ToLower(text), " ago"); ok {
		amount = agoUnits.ReplaceAllStringFunc(strings.ReplaceAll(amount, " ", ""), func(part string) string {
			m := agoUnits.FindStringSubmatch(part)
			if days, err := strconv.ParseInt(m[1], 10, 32); err == nil && m[2][0] == 'd' {
				return fmt.Sprintf("%dh", days*24)
			}
			return m[1] + m[2][:1]
		})
		if d, err := time.ParseDuration(amount); err == nil {
			return now.Add(-d), nil
		}
	}
	text = strings.ToUpper(text) // names of days and months match in either case
	for _, clock := range []string{"15:04:05", "15:04", "3:04:05PM", "3:04:05 PM", "3:04PM", "3:04 PM"} {
		for _, date := range []string{"2006-01-02 ", "2006-01-02T", ""} {
			for _, zone := range []string{"", "Z07:00", " Z07:00", "-0700", " -0700", "-07", " -07", " UTC", " GMT"} {
				t, err := time.Parse(date+clock+zone, text)
				if err != nil {
					continue
				}
				in, day := now.Location(), t
				if _, offset := t.Zone(); zone != "" {
					in = time.FixedZone("", offset)
				}
				if date == "" {
					if day = now.In(in); t.Format(time.TimeOnly) > day.Format(time.TimeOnly) {
						day = day.AddDate(0, 0, -1)
					}
				}
				return inZone(day, t, in)
			}
		}
	}
	return parsePrinted(text, now)
}

func parsePrinted(text string, now time.Time) (time.Time, error) {
	for _, layout := range printedTimes {
		if t, err := time.ParseInLocation(layout, text, now.Location()); err == nil {
			// Go reads an abbreviation that it does not know as UTC, and many are ambiguous.
			if name, _ := t.Zone(); !strings.Contains(layout, "0700") && t.Location() != now.Location() && name != "UTC" && name != "GMT" {
				return t, fmt.Errorf("the time zone %s is not that of this machine; give its offset from UTC instead, as in %q", name,
					now.Format(shownTime))
			}
			return t, nil
		}
	}
	return time.Time{}, nil
}

// printedTimes are what people copy from kubectl describe, date, journalctl, Go programs, HTTP headers and the names of backups.
var printedTimes = []string{"Mon, 2 Jan 2006 15:04:05 -0700", "Mon, 2 Jan 2006 15:04:05 MST", "Mon Jan 2 15:04:05 MST 2006",
	"Mon Jan 2 3:04:05 PM MST 2006", "Mon 2006-01-02 15:04:05 MST", "2006-01-02 15:04:05 -0700 MST", "2006-01-02 15:04:05 MST",
	"2006-01-02 15:04 MST", "20060102T150405Z0700"}

// inZone combines a date and a time of day. It refuses one that a change of daylight saving time skips or repeats.
func inZone(date, clock time.Time, zone *time.Location) (time.Time, error) {
	t := time.Date(date.Year(), date.Month(), date.Day(), clock.Hour(), clock.Minute(), clock.Second(), clock.Nanosecond(), zone)
	same := func(t time.Time) bool { return t.Format(time.TimeOnly) == clock.Format(time.TimeOnly) }
	if !same(t) || same(t.Add(time.Hour)) || same(t.Add(-time.Hour)) {
		return t, fmt.Errorf("the clocks were changed around %s %s; add the offset from UTC, as in %q", date.Format(time.DateOnly),
			clock.Format(time.TimeOnly), t.Format(shownTime))
	}
	return t, nil
}

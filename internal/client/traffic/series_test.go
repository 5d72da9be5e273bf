package traffic

import (
	"errors"
	"strings"
	"testing"
	"time"
)

func TestSeries(t *testing.T) {
	// One request per second: "." succeeds immediately, "x" fails, a digit succeeds after that many seconds, " " never ends.
	for text, want := range map[string][2]time.Duration{
		"......":         {0, 0},
		".321..":         {3, 0},
		".9....":         {1, 0}, // the next one succeeds
		".xxx..":         {3, 3},
		".x.x.x.":        {1, 5},
		".x......x.x...": {1, 3},
		"..    ":         {4, 0},
	} {
		s := Series{Every: time.Second}
		for i, c := range text {
			if at := time.Duration(i) * time.Second; c >= '0' && c <= '9' {
				s.Add(at, at+time.Duration(c-'0')*time.Second, nil)
			} else if c != ' ' {
				s.Add(at, at, map[rune]error{'x': errors.New("failed")}[c])
			}
		}
		end := time.Duration(len(text)) * time.Second
		if got := [2]time.Duration{s.Wait(0, end) / time.Second, s.LongestFailure(0, end) / time.Second}; got != want {
			t.Errorf("%q: wait and spell are %d, not %d", text, got, want)
		}
		if l := s.Lane(0, end); len(l.Failed) != strings.Count(text, "x") || (len(l.Waits) > 0) != (want[0] > 0) {
			t.Errorf("%q: %+v", text, l)
		}
	}
}

package seconds

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"
)

// Seconds is a duration that JSON encodes as a number of seconds, to the millisecond.
type Seconds time.Duration

// Duration converts s to a time.Duration.
func (s Seconds) Duration() time.Duration { return time.Duration(s) }

// String formats s briefly: 3m, not 3m0s, and 38.5s, not 38.540745272s.
func (s Seconds) String() string {
	d := time.Duration(s)
	switch {
	case d.Abs() >= time.Minute:
		d = d.Round(time.Second)
	case d.Abs() >= 10*time.Second:
		d = d.Round(100 * time.Millisecond)
	case d.Abs() >= time.Millisecond:
		d = d.Round(time.Millisecond)
	}
	text := d.String()
	if short, whole := strings.CutSuffix(text, "m0s"); whole {
		return short + "m"
	}
	return text
}

// MarshalJSON writes a number of seconds.
func (s Seconds) MarshalJSON() ([]byte, error) {
	return json.Marshal(time.Duration(s).Round(time.Millisecond).Seconds())
}

// UnmarshalJSON reads a number of seconds.
func (s *Seconds) UnmarshalJSON(text []byte) error {
	var n float64
	if err := json.Unmarshal(text, &n); err != nil {
		return fmt.Errorf("expected a number of seconds: %w", err)
	}
	*s = Seconds(n * float64(time.Second))
	return nil
}

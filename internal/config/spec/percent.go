package spec

import (
	"encoding/json"
	"strconv"
	"strings"
)

// IntOrPercent is a whole number, or a percentage such as 20%. A number is written without quotes.
type IntOrPercent string

// number is the value if it is not a percentage.
func (p IntOrPercent) number() (int, bool) {
	n, err := strconv.Atoi(strings.TrimSpace(string(p)))
	return n, err == nil
}

// of resolves the value against a total. A percentage is rounded up, as for a DaemonSet, and is at least 1.
func (p IntOrPercent) of(total int) (n int, valid bool) {
	digits, percent := strings.CutSuffix(string(p), "%")
	n, valid = IntOrPercent(digits).number()
	if !percent {
		return n, valid && n != 0 || p == ""
	}
	if !valid || n < 1 || n > 100 {
		return 0, false
	}
	return max(1, (n*total+99)/100), true
}

// MarshalJSON writes a number as a number.
func (p IntOrPercent) MarshalJSON() ([]byte, error) {
	if n, is := p.number(); is {
		return json.Marshal(n)
	}
	return json.Marshal(string(p))
}

package release

import (
	_ "embed"
	"sync"
)

var (
	//go:embed fields.txt
	fields    string
	fieldRows = sync.OnceValue(func() [][]string { return rows(fields) })
)

// Field describes a field of a component's configuration file.
type Field struct {
	Type string // as Kubernetes' source spells it, such as *int32; "" if this version does not have the field yet
	// Limits are either the numbers that the component refuses (<0, <=0, >100; durations in seconds) or the words that it takes (=none).
	Limits []string
}

// Fields returns the fields of a component's configuration file in a version, by their path; none before OldestListed.
func Fields(program, version string) map[string]Field {
	if !OldestListed.In(version) {
		return nil
	}
	out := map[string]Field{}
	for _, row := range fieldRows() {
		switch _, seen := out[row[2]]; {
		case row[0] != program:
		case Compare(row[1], Series(version)) <= 0:
			out[row[2]] = Field{Type: row[3], Limits: row[4:]}
		case !seen:
			out[row[2]] = Field{}
		}
	}
	return out
}

package schedule

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"
)

// Pass is the last time that a scenario passed.
type Pass struct {
	Commit     string
	Date       time.Time // when the run began
	Seconds    int
	Kubernetes string // "pinned" if the scenario chooses its own versions
}

// Record holds the last pass of each scenario, by name.
type Record map[string]Pass

const header = "# The last pass of each scenario: name, commit, date, seconds, Kubernetes version. Written by the test suite.\n"

// ReadRecord reads a file that Write wrote.
func ReadRecord(path string) (Record, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	r := Record{}
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		var name, date string
		var p Pass
		if _, err = fmt.Sscan(line, &name, &p.Commit, &date, &p.Seconds, &p.Kubernetes); err == nil {
			p.Date, err = time.Parse(time.RFC3339, date)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: line %q: %w", path, line, err)
		}
		r[name] = p
	}
	return r, nil
}

// Write writes one line for each scenario, sorted by name.
func (r Record) Write(path string) error {
	text := header
	for _, name := range slices.Sorted(maps.Keys(r)) {
		p := r[name]
		text += fmt.Sprintf("%-32s %s %s %5d %s\n", name, p.Commit, p.Date.UTC().Format(time.RFC3339), p.Seconds, p.Kubernetes)
	}
	return os.WriteFile(path, []byte(text), 0o644)
}

// UpdateRecord changes the record in a file, which other runs may be changing too.
func UpdateRecord(path string, change func(Record)) error {
	lock, err := os.Open(path)
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return err
	}

	r, err := ReadRecord(path)
	if err != nil {
		return err
	}
	change(r)
	return r.Write(path)
}

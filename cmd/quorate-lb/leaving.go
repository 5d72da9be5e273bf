package main

import (
	"os"
	"strconv"
	"strings"
	"time"
)

// readLeaving reads the temporarily drained backends. Each line has a way, a backend and an expiry in Unix seconds, so a writer
// that is killed leaves no lasting effect. Malformed lines are ignored.
func readLeaving(path string, now time.Time) map[[2]string]bool {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil // usually the file does not exist
	}
	var out map[[2]string]bool
	for line := range strings.Lines(string(text)) {
		f := strings.Fields(line)
		if len(f) != 3 {
			continue
		}
		until, err := strconv.ParseInt(f[2], 10, 64)
		if err != nil || now.Unix() >= until {
			continue
		}
		if out == nil {
			out = map[[2]string]bool{}
		}
		out[[2]string{f[0], f[1]}] = true
	}
	return out
}

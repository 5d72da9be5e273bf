//go:build lab

package e2e

import (
	"flag"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/test/e2e/schedule"
	recorded "quorate.dev/quorate/test/replay/recording"
)

var makeRecordings = flag.Bool("recordings", false, "record layouts and accidents in "+schedule.RecordingsDir)

// diagnoses are the commands that every recording has.
var diagnoses = []string{"status", "doctor", "doctor -o json", "plan", "roll --reboot always --dry-run"}

// record stores the cluster's current state for test/replay, if that was asked for.
func (c *cluster) record(t *testing.T, name string, more ...string) {
	t.Helper()
	if !*makeRecordings {
		return
	}
	name = regexp.MustCompile(`[^a-z0-9]+`).ReplaceAllString(strings.ToLower(name), "-")
	commands := lists.Map(append(diagnoses, more...), func(command string) string { return command + " -f cluster.yaml" })
	t.Run("record", func(t *testing.T) { // it changes the environment
		recorded.Record(t, filepath.Join(string(repository), schedule.RecordingsDir, name), c.File, c.KeyFile, c.Known, commands)
	})
}

// recordLayout is record for a healthy cluster. The commands that would change it stop at their question.
func (c *cluster) recordLayout(t *testing.T, name string) {
	t.Helper()
	c.record(t, "layout "+name, "status -o json", "plan -o json", "roll --reboot always --dry-run -o json", "rotate ca", "leave", "reset")
}

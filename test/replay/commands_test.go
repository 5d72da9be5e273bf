package replay

import (
	"path/filepath"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/util/goldentest"
	"quorate.dev/quorate/internal/util/testenv"
	recorded "quorate.dev/quorate/test/replay/recording"
)

// TestCommands checks the output and the exit codes of whole commands, for every recorded layout and accident.
func TestCommands(t *testing.T) {
	files := testenv.Must(filepath.Glob("testdata/commands/*" + recorded.Suffix))
	if len(files) == 0 {
		t.Fatal("found no recordings")
	}
	for _, file := range files {
		stem := strings.TrimSuffix(file, recorded.Suffix)
		t.Run(filepath.Base(stem), func(t *testing.T) {
			goldentest.Check(t, stem+recorded.TranscriptSuffix, recorded.Replay(t, stem))
		})
	}
}

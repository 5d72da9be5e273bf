package coverage

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// Block is a range of lines in a file of the repository.
type Block struct {
	File        string
	First, Last int
	column      int // tells apart the blocks on one line
}

// Ran returns the blocks that have run according to the counters in a GOCOVERDIR.
func Ran(dir string) ([]Block, error) {
	profile := filepath.Join(dir, "profile")
	if out, err := exec.Command("go", "tool", "covdata", "textfmt", "-i", dir, "-o", profile).CombinedOutput(); err != nil {
		return nil, fmt.Errorf("read the coverage counters: %w: %s", err, out)
	}
	text, err := os.ReadFile(profile)
	if err != nil {
		return nil, err
	}
	return parseProfile(string(text))
}

func parseProfile(text string) (ran []Block, err error) {
	for line := range strings.Lines(text) {
		file, rest, _ := strings.Cut(line, ":")
		if file == "mode" {
			continue
		}

		b := Block{File: strings.TrimPrefix(file, module)}
		var lastColumn, statements, count int
		if _, err := fmt.Sscanf(rest, "%d.%d,%d.%d %d %d", &b.First, &b.column, &b.Last, &lastColumn, &statements, &count); err != nil {
			return nil, fmt.Errorf("coverage profile: line %q: %w", line, err)
		}
		if count > 0 {
			ran = append(ran, b)
		}
	}
	return ran, nil
}

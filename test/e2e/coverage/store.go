package coverage

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"quorate.dev/quorate/internal/util/lists"
)

// Store is a directory with a file for each measured scenario. Each line has a directory, and then the exercised files in it.
type Store string

// Write stores the files that a scenario exercises.
func (s Store) Write(scenario string, files []string) error {
	var byDirectory lists.Groups[string, string]
	for _, file := range files {
		byDirectory.Add(path.Dir(file), path.Base(file))
	}
	var text strings.Builder
	for dir, names := range byDirectory.All() {
		text.WriteString(dir + ": " + strings.Join(names, " ") + "\n")
	}

	if err := os.MkdirAll(string(s), 0o755); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(string(s), scenario), []byte(text.String()), 0o644)
}

// Read returns the files that a scenario exercises, or nil if it has not been measured.
func (s Store) Read(scenario string) (files []string, err error) {
	text, err := os.ReadFile(filepath.Join(string(s), scenario))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for line := range strings.Lines(string(text)) {
		dir, names, _ := strings.Cut(line, ":")
		for name := range strings.FieldsSeq(names) {
			files = append(files, path.Join(dir, name))
		}
	}
	return files, err
}

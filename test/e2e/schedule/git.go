package schedule

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
)

// What scenarios write to the repository.
const (
	RecordFile    = "test/e2e/passed.txt"
	CoverageDir   = "test/e2e/exercised/"
	RecordingsDir = "test/replay/testdata/commands/"
)

// Repository is the root directory of a git work tree.
type Repository string

func (r Repository) git(args ...string) ([]string, error) {
	cmd := exec.Command("git", args...)
	var stderr strings.Builder
	cmd.Dir, cmd.Stderr = string(r), &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s: %w: %s", cmd, err, strings.TrimSpace(stderr.String()))
	}
	return strings.FieldsFunc(string(out), func(r rune) bool { return r == '\n' }), nil
}

// Head returns the abbreviated hash of the commit that is checked out.
func (r Repository) Head() (string, error) {
	out, err := r.git("rev-parse", "--short=12", "HEAD")
	return strings.Join(out, ""), err
}

// Changed lists the files in which the work tree differs from a commit, including untracked ones. Documentation and what
// scenarios write do not count.
func (r Repository) Changed(commit string) ([]string, error) {
	tracked, err := r.git("diff", "--name-only", "--no-renames", commit, "--")
	if err != nil {
		return nil, err
	}
	untracked, err := r.git("ls-files", "--others", "--exclude-standard")
	return slices.DeleteFunc(append(tracked, untracked...), func(file string) bool {
		written := file == RecordFile || strings.HasPrefix(file, CoverageDir) || strings.HasPrefix(file, RecordingsDir)
		return written || strings.HasSuffix(file, ".md") || strings.HasPrefix(file, "docs/")
	}), err
}

// Current reports whether a pass was on the code that is in the work tree. A commit that git does not have is not current.
func (r Repository) Current(p Pass) bool {
	if p.Commit == "" {
		return false
	}
	changed, err := r.Changed(p.Commit)
	return err == nil && len(changed) == 0
}

package schedule

import (
	"errors"
	"strings"
	"testing"
)

var measured = List{
	{Name: "create", Files: []string{"internal/plan/judge.go"}},
	{Name: "roll", Tier: Release, Files: []string{"internal/plan/judge.go", "internal/roll/reboot.sh", "test/e2e/roll_test.go"}},
	{Name: "unmeasured", Paths: []string{"internal/roll/recipe/"}},
}

func TestExercising(t *testing.T) {
	for file, want := range map[string]string{
		"internal/plan/judge.go":            "create roll",
		"internal/roll/reboot.sh":           "roll",
		"internal/roll/new.go":              "roll",
		"internal/roll/recipe/cgroup.sh":    "roll unmeasured",
		"test/e2e/roll_test.go":             "roll",
		"go.mod":                            "create roll",
		"test/foreign/kubeadm.sh":           "roll",
		"internal/plan/judge_test.go":       "",
		"internal/plan/testdata/golden.txt": "",
		"hack/lint.sh":                      "",
	} {
		if got := strings.Join(measured.Exercising([]string{file}).Names(), " "); got != want {
			t.Errorf("%s: got %q, want %q", file, got, want)
		}
	}
}

func TestExercisingTestDataThatIsReadByPath(t *testing.T) {
	l := List{
		{Name: "embeds", Files: []string{"test/e2e/embeds_test.go", "test/e2e/testdata/embedded.sh"}},
		{Name: "reads", Files: []string{"test/e2e/reads_test.go"}},
	}
	for file, want := range map[string]string{"test/e2e/testdata/embedded.sh": "embeds", "test/e2e/testdata/read.sh": "embeds reads"} {
		if got := strings.Join(l.Exercising([]string{file}).Names(), " "); got != want {
			t.Errorf("%s: got %q, want %q", file, got, want)
		}
	}
}

func TestUnproven(t *testing.T) {
	changed := func(commit string) ([]string, error) {
		files, known := map[string][]string{"head": nil, "older": {"internal/roll/reboot.sh"}}[commit]
		if !known {
			return nil, errors.New("unknown commit")
		}
		return files, nil
	}
	for commit, want := range map[string]string{"head": "", "older": "roll unmeasured", "lost": "create roll unmeasured"} {
		pass := Pass{Commit: commit}
		got := measured.Unproven(Record{"create": pass, "roll": pass, "unmeasured": pass}, changed)
		if strings.Join(got.Names(), " ") != want {
			t.Errorf("passed at %s: got %q, want %q", commit, got.Names(), want)
		}
	}
	if got := measured.Unproven(nil, changed); len(got) != len(measured) {
		t.Errorf("without a record: got %q", got.Names())
	}
}

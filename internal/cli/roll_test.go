package cli

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/ops/roll"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestRollRejectsBadCommandLines(t *testing.T) {
	for line, want := range map[string]string{
		"":                                "give --run",
		"--command x --recipe os-updates": "only one of",
		"--command= --reboot always":      "is empty",
		"--role= --reboot always":         "either a role",
		"--reboot always -- w1":           "need a script",
		"--reboot yes":                    "give never",
		"--abandon --dry-run":             "cannot be combined",
	} {
		var out strings.Builder
		if code := Main(strings.Fields("roll "+line), nil, &out, &out); code != exitUsage || !strings.Contains(out.String(), want) {
			t.Errorf("%q exits with %d and %q, want %q", line, code, out.String(), want)
		}
	}
}

func TestRollAdvisesARetryWithTheSameArguments(t *testing.T) {
	cmd := rollCommand()
	testenv.Check(t, cmd.ParseFlags([]string{"w1", "--command", "a; b", "--yes", "--", "$x"}))
	testenv.Contains(t, explain(cmd, engine.FailedError{Err: roll.ErrScript}).next, "quorate roll w1 --command 'a; b' --retry -- '$x'")
}

package gate

import (
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/pki/pkitest"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/observetest"
	"quorate.dev/quorate/internal/util/testenv"
)

func observed(t *testing.T) *observe.Observation {
	g := observetest.Three(t).Goal(t)
	return &observe.Observation{Goal: g, Have: g.Want, Shared: new(pkitest.Keys(t))}
}

func TestCheckIsRepeatedUntilItPasses(t *testing.T) {
	ob := observed(t)
	t.Chdir(t.TempDir())
	g := Gate{Timeout: time.Minute,
		Command: `echo "$QUORATE_HOST $QUORATE_NODE"; printf %s "$KUBECONFIG" >path; test -s "$KUBECONFIG" && test -e ready`}
	var said []string
	testenv.Check(t, g.Check(t.Context(), ob, nil, "cp1", func(last string) {
		said = append(said, last)
		testenv.WriteFile(t, "ready", "", 0o600)
	}))
	if !slices.Equal(said, []string{"exit status 1: cp1 cp1"}) {
		t.Errorf("it reported %q", said)
	}
	if _, err := os.Stat(string(testenv.ReadFile(t, "path"))); err == nil {
		t.Error("the kubeconfig was left behind")
	}
}

func TestCheckThatHangsTimesOut(t *testing.T) {
	err := Gate{Command: "sleep 600 | cat", Timeout: 200 * time.Millisecond}.Check(t.Context(), observed(t), nil, "cp1", func(string) {})
	if !errors.As(err, new(CheckError)) || !strings.Contains(err.Error(), "still running") {
		t.Errorf("got %v", err)
	}
}

func TestPause(t *testing.T) {
	for name, c := range map[string]struct {
		gate Gate
		want error
	}{
		"not requested": {Gate{}, nil},
		"no terminal":   {Gate{PauseAfterFirst: true}, PausedError{"cp1"}},
		"no":            {Gate{PauseAfterFirst: true, Ask: func(string) bool { return false }}, PausedError{"cp1"}},
		"yes":           {Gate{PauseAfterFirst: true, Ask: func(string) bool { return true }}, nil},
	} {
		if err := c.gate.Pause("cp1"); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
}

package testenv

import (
	"fmt"
	"strings"
	"testing"
)

// spy records how a test would have ended.
type spy struct {
	testing.TB
	skipped, failed string
}

func (s *spy) Skip(args ...any)  { s.skipped = fmt.Sprint(args...) }
func (s *spy) Fatal(args ...any) { s.failed = fmt.Sprint(args...) }

func TestMissingSkipsUnlessStrict(t *testing.T) {
	for reason, need := range map[string]func(testing.TB){
		"no-such-program": func(t testing.TB) { Binary(t, "no-such-program") },
		"exit status 3":   func(t testing.TB) { Command(t, "sh", "-c", "exit 3") },
	} {
		t.Setenv("QUORATE_TEST_STRICT", "")
		s := &spy{TB: t}
		if need(s); !strings.Contains(s.skipped, reason) || s.failed != "" {
			t.Errorf("not strict: skipped %q, failed %q", s.skipped, s.failed)
		}
		t.Setenv("QUORATE_TEST_STRICT", "1")
		s = &spy{TB: t}
		if need(s); !strings.Contains(s.failed, reason) || s.skipped != "" {
			t.Errorf("strict: skipped %q, failed %q", s.skipped, s.failed)
		}
	}
	s := &spy{TB: t}
	if Command(s, "sh", "-c", "true"); s.skipped+s.failed != "" {
		t.Errorf("nothing is missing: skipped %q, failed %q", s.skipped, s.failed)
	}
}

func TestSeed(t *testing.T) {
	t.Setenv("QUORATE_SEED", "")
	if got := Seed(t); got != commitSeed() {
		t.Errorf("got %d, want the commit's seed %d", got, commitSeed())
	}
	t.Setenv("QUORATE_SEED", "7")
	if got := Seed(t); got != 7 {
		t.Errorf("got %d with QUORATE_SEED=7", got)
	}
}

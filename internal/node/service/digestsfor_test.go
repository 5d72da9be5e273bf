package service

import (
	"os/exec"
	"testing"

	"quorate.dev/quorate/internal/node/host"
)

// Once its time limit has passed, digests prints only cached results and reads no files.
func TestDigestsWithinTime(t *testing.T) {
	cmd := exec.Command("sh", "-euc", DigestScript+`AT_RUN=run; echo >old; echo >new; digests old >/dev/null
digests_for=0; digests new old; digests_for=100; digests new`)
	cmd.Dir = t.TempDir()
	out, err := cmd.CombinedOutput()
	if sum := host.Sum([]byte("\n")); err != nil || string(out) != sum+" old\n"+sum+" new\n" {
		t.Errorf("%v: %s", err, out)
	}
}

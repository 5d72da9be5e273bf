package units

import (
	"testing"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/util/shelltest"
)

func TestShellcheck(t *testing.T) {
	sent := hosttest.Scripts(t, func(h host.Host) {
		Inspect(t.Context(), h)
	})
	shelltest.Check(t, sent...)
}

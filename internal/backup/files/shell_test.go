package files

import (
	"testing"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/util/shelltest"
)

func TestShellcheck(t *testing.T) {
	sent := hosttest.Scripts(t, func(h host.Host) {
		ReadUnits(t.Context(), h, "etcd.service")
	})
	shelltest.Check(t, sent...)
}

package preflight

import (
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/util/shelltest"
)

func TestShellcheck(t *testing.T) {
	sent := hosttest.Scripts(t, func(h host.Host) {
		look(t.Context(), Target{Host: h}, Options{Layout: layout.Systemd()})
		reach(t.Context(), Target{Host: h}, []string{"192.0.2.1:2380"})
	})
	shelltest.Check(t, sent...)
}

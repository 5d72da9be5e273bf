package refs

import (
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/pki/inventory"
	"quorate.dev/quorate/internal/util/shelltest"
)

func TestShellcheck(t *testing.T) {
	sent := hosttest.Scripts(t, func(h host.Host) {
		_, _, _ = Cluster{}.searchHost(t.Context(), h, layout.Systemd(), inventory.Inventory{}, "")
	})
	shelltest.Check(t, sent...)
}

package adopt

import (
	"testing"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/util/shelltest"
)

func TestShellcheck(t *testing.T) {
	sent := hosttest.Scripts(t, func(h host.Host) {
		inspectHost(t.Context(), h)
		(&Survey{Machines: []Machine{{conn: h}}}).findReferences(t.Context())
	})
	shelltest.Check(t, sent...)
}

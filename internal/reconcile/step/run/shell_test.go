package run

import (
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/util/shelltest"
)

func TestShellcheck(t *testing.T) {
	at := layout.Systemd()
	shelltest.Check(t,
		at.Script(refreshScript),
		at.Script(pruneScript),
		at.Script(service.Workloads+loadedScript),
	)
}

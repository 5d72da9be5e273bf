package address

import (
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/util/shelltest"
)

func TestShellcheck(t *testing.T) {
	at := layout.Systemd()
	shelltest.Check(t,
		service.Script(at, service.ConfigFiles+moveScript),
		service.Script(at, remote.LingerScript+moveScript),
		at.Script(moveScript),
	)
}

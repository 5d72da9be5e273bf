package drill

import (
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/util/shelltest"
)

func TestShellcheck(t *testing.T) {
	at := layout.Systemd()
	shelltest.Check(t,
		newSetup(t, "").script(Fault{Action: Cut, Host: "cp1"}, "1"),
		at.Script(armScript),
		at.Script(undoScript),
		at.Script(hostInfoScript),
		powerScript,
	)
}

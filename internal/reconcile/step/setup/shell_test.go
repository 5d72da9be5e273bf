package setup

import (
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/util/shelltest"
)

func TestShellcheck(t *testing.T) {
	at := layout.Systemd()
	shelltest.Check(t,
		at.Script(packagesScript)+installScript,
		at.Script(settingsScript),
		at.Script(namesScript),
		at.Script(crioImagesText),
		at.Script(runtimeText),
		at.Script(pullText),
	)
}

package setup

import (
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/util/shelltest"
)

func TestShellcheck(t *testing.T) {
	at := layout.Systemd()
	shelltest.Check(t,
		at.Script(packagesScript)+installScript,
		at.Script(settingsScript),
		at.Script(namesScript),
		at.Script(crioImagesText),
		at.Script(service.Runtime+runtimeText),
		at.Script(service.Runtime+importText),
		at.Script(service.Runtime+restartProxyText),
		at.Script(pullText),
	)
}

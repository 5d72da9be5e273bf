package doctor

import (
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/util/shelltest"
)

func TestShellcheck(t *testing.T) {
	shelltest.Check(t, layout.Systemd().Script(service.LogsScript+faultsText+checkpointText+forceNewText+forwardText+lookText),
		layout.Systemd().Script(processesText))
}

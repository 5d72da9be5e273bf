package change

import (
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/shelltest"
)

func TestShellcheck(t *testing.T) {
	shelltest.Check(t, layout.Systemd().Script(replaceScript), layout.Systemd().Script(rejoinScript),
		layout.Systemd().Script(kubeletTrial(model.KubeletSettings{})+kubeletScript))
}

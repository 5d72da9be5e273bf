package recovery

import (
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/util/shelltest"
)

func TestShellcheck(t *testing.T) {
	shelltest.Check(t, recoverVerbs(layout.Systemd(), recoverScript), putFenceScript(layout.Kubeadm()))
}

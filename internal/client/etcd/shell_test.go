package etcd

import (
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/util/shelltest"
)

func TestShellcheck(t *testing.T) {
	at := layout.Systemd()
	sent := hosttest.Scripts(t, func(h host.Host) {
		SurveyDisk(t.Context(), h, at)
	})
	shelltest.Check(t, append(sent, SnapshotScript(at), at.Script(AddRedirect), at.Script(RemoveRedirect),
		RecordSuperseded(at.Own.Superseded))...)
}

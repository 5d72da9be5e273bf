package recovery

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
)

func TestSupported(t *testing.T) {
	for name, c := range map[string]struct {
		nodes, etcd           model.Origin
		separateLog, newHosts bool
		refusal               string
	}{
		"created":                  {},
		"etcd unit beside kubeadm": {nodes: model.FoundPods, etcd: model.FoundUnits},
		"unmanaged etcd":           {nodes: model.FoundPods, etcd: model.Elsewhere, newHosts: true, refusal: "an unmanaged etcd"},
		"separate log":             {nodes: model.FoundPods, etcd: model.FoundUnits, separateLog: true, newHosts: true, refusal: "write-ahead"},
		"units in place":           {nodes: model.FoundUnits, etcd: model.FoundUnits, refusal: "on its existing hosts"},
		"units onto new hosts":     {nodes: model.FoundUnits, etcd: model.FoundUnits, separateLog: true, newHosts: true},
	} {
		at := layout.Systemd()
		at.Origins = model.AllOf(c.nodes)
		at.Origins[model.Etcd] = c.etcd
		if c.separateLog {
			at.Etcd.Log = "/mnt/wal"
		}
		err := supported(at, c.newHosts)
		if errors.Is(err, ErrRefused) != (c.refusal != "") || !strings.Contains(fmt.Sprint(err), c.refusal) {
			t.Errorf("%s: got %v, want the refusal %q", name, err, c.refusal)
		}
	}
}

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
		nodes, etcd model.Origin
		separateLog bool
		refusal     string
	}{
		"created":                   {},
		"etcd unit beside kubeadm":  {nodes: model.FoundPods, etcd: model.FoundUnits},
		"unmanaged etcd":            {nodes: model.FoundPods, etcd: model.Elsewhere, refusal: "an unmanaged etcd"},
		"a pod with a separate log": {nodes: model.FoundPods, etcd: model.FoundPods, separateLog: true, refusal: "write-ahead"},
		"units with a separate log": {nodes: model.FoundUnits, etcd: model.FoundUnits, separateLog: true},
	} {
		at := layout.Systemd()
		at.Origins = model.AllOf(c.nodes)
		at.Origins[model.Etcd] = c.etcd
		if c.separateLog {
			at.Etcd.Log = "/mnt/wal"
		}
		err := supported(at)
		if errors.Is(err, ErrRefused) != (c.refusal != "") || !strings.Contains(fmt.Sprint(err), c.refusal) {
			t.Errorf("%s: got %v, want the refusal %q", name, err, c.refusal)
		}
	}
}

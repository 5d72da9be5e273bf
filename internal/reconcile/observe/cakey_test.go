package observe

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki/pkitest"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/observe/observetest"
)

// With the CA key on the operator's machine, a control plane node without it is complete, and does not get it.
func TestCAKeyElsewhere(t *testing.T) {
	shared := pkitest.Keys(t)
	text := strings.Replace(handmadeFile, "  hosts:\n    - {name: cp1", "  pki: {caKeyFile: ca-key.pem}\n  hosts:\n    - {name: cp1", 1)
	ob := observetest.Parse(t, []byte(text))
	ob.Artifacts.CAKey = shared.CA.Key
	g := ob.Goal(t)
	files := map[string][]byte{}
	for _, f := range shared.Files(g.Layout.PKI) {
		if f.Path == g.Layout.PKI.CA.Key {
			t.Errorf("%s would come to a host", f.Path)
		}
		files[f.Path] = f.Content
	}
	k := ReadKeys(g, map[model.HostID]inspect.Facts{"cp1": {Files: files}, "cp2": {}}, nil)
	if k.Shared == nil || string(k.Shared.CA.Key) != string(shared.CA.Key) {
		t.Fatal("the cluster's keys are not known")
	}
	for id, want := range map[model.HostID]model.Keys{"cp1": model.SharedKeys, "cp2": model.NoKeys} {
		if is := k.state(g.Hosts[id].Node, id, k.facts[id]); is != want {
			t.Errorf("%s holds %v, not %v", id, is, want)
		}
	}
}

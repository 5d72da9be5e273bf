package observe

import (
	"testing"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
)

// A kubelet whose certificate the API servers reject is treated as having none, and gets a new one.
func TestKubeletRefused(t *testing.T) {
	_, g := withWorker(t)
	shared, files := newKeys(t)
	foreign, _ := newKeys(t)
	for name, at := range map[string]struct {
		by   pki.Shared
		of   string
		keys map[string][]byte
		why  string
	}{
		"its own":                   {shared, "system:node:a-worker", files, ""},
		"of another cluster":        {foreign, "system:node:a-worker", files, "its client certificate was not issued by this cluster's CA"},
		"another node's":            {shared, "system:node:cp2", files, "its client certificate does not match this node's name"},
		"while no keys were seen":   {foreign, "system:node:a-worker", nil, ""},
		"of another, as a person's": {foreign, "jane", files, "its client certificate was not issued by this cluster's CA"},
	} {
		text, _, err := pki.UserClient(at.by, at.of, []string{"system:nodes"}, time.Hour, time.Now())
		if err != nil {
			t.Fatal(err)
		}
		var f inspect.Facts
		f.ReadKubelet(text, time.Now())
		f.Services = map[model.Component]service.State{model.Kubelet: {Up: true, Read: "its configuration"}}
		ob := &Observation{Goal: g, Facts: map[model.HostID]inspect.Facts{"a-worker": f, "cp1": {Files: at.keys}}}
		runs := assemble(g, ob, time.Now()).Hosts["a-worker"].Components[model.Kubelet].Running
		if runs.Why() != at.why || runs.Is("") != (at.why != "") || ob.Joined("a-worker") != (at.why == "") {
			t.Errorf("%s: the kubelet runs: %v (%s); joined: %t", name, runs, runs.Why(), ob.Joined("a-worker"))
		}
	}
}

package certs

import (
	"testing"
	"time"

	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/render/clone"
)

func TestWorkerGetsOnlyItsOwnCertificatesAfterDrop(t *testing.T) {
	old, err := pki.NewShared(pki.Options{})
	keys := old
	for g := model.Generation(1); g <= 3 && err == nil; g++ {
		keys, err = keys.AdvanceCA(model.KubernetesCA, g, 0, time.Now())
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		user, group string
		reissued    bool
	}{
		{"system:node:w1", "system:nodes", true}, {"system:kube-proxy", "k8s", true},
		{"system:node:w2", "system:nodes", false}, {"system:kube-proxy", pki.MastersGroup, false},
	} {
		cert, _, err := pki.UserClient(old, c.user, []string{c.group}, time.Hour, time.Now())
		if err != nil {
			t.Fatal(err)
		}
		h := &goal.Host{Node: topology.Node{Name: "w1", Worker: true}}
		if err := checkWorkerCerts(keys, h, map[string]clone.File{"/k/a.pem": {Text: cert}}); (err == nil) != c.reissued {
			t.Errorf("%s in %s: %v", c.user, c.group, err)
		}
	}
}

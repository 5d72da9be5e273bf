package sibling

import (
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/render/kubeadm"
)

func TestManualEdits(t *testing.T) {
	e, from := remote.Env{Goal: &goal.Goal{Layout: layout.Kubeadm()}}, hosttest.New("cp1")
	to := &goal.Host{Node: topology.Node{Name: "cp2", ControlPlane: true}}
	from.Put(component.ManifestPath(e.Goal.Layout, model.APIServer),
		"kind: Pod\nspec: {containers: [{command: [kube-apiserver, --service-account-issuer=new, --service-account-issuer=old]}]}\n")
	config := func(version string) []byte {
		return []byte("apiVersion: kubeadm.k8s.io/" + version + "\nkubernetesVersion: v1.34.3\n")
	}
	_, text, err := manualEdits(t.Context(), e, from, to, model.APIServer, config("v1beta4"))
	if cc, _ := kubeadm.Read(text); err != nil || !slices.Equal(cc.Flag("kube-apiserver", "service-account-issuer"), []string{"new", "old"}) {
		t.Errorf("%v\n%s", err, text)
	}
	_, _, err = manualEdits(t.Context(), e, from, to, model.APIServer, config("v1beta3"))
	if err == nil || !strings.Contains(err.Error(), "cannot repeat --service-account-issuer") {
		t.Errorf("v1beta3: %v", err)
	}
}

// The settings of a control plane node can be repaired without a sibling, but a node cannot join without one.
func TestEditedPathsWithoutSibling(t *testing.T) {
	for disk, fails := range map[string]bool{"": true, "digest": false} {
		var h model.Host
		h.Components[model.APIServer].Disk = model.Is(disk)
		e := remote.Env{Host: hosttest.New("cp2"), Goal: &goal.Goal{}, Have: model.Cluster{Hosts: map[model.HostID]model.Host{"cp2": h}}}
		if _, _, err := editedPaths(t.Context(), e, &goal.Host{}, nil); (err != nil) != fails {
			t.Errorf("with the manifest %q: %v", disk, err)
		}
	}
}

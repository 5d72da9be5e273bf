package observe

import (
	"testing"
	"time"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/observe/observetest"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/util/testenv"
)

// afterReset observes an adopted cluster whose only node has been reset.
func afterReset(t *testing.T, marker, boot string, runtimes ...string) *Observation {
	c := observetest.Parse(t, []byte(`apiVersion: quorate.dev/v1alpha1
kind: Cluster
metadata: {name: t}
spec:
  kubernetes: {version: v1.36.3, flavour: kubeadm}
  loadBalancer: {kind: none}
  network: {cni: none}
  encryption: {provider: none}
  addons: {ownDNS: true}
  adopted: {from: kubeadm, hosts: [cp1]}
  hosts: [{name: cp1, address: 192.0.2.11, roles: [control-plane]}]
`))
	o := &Observation{Facts: map[model.HostID]inspect.Facts{"cp1": {Arch: "x86_64", Addresses: []string{"192.0.2.11"}, Marker: marker,
		EtcdSnapshot: "/snapshots/last.db",
		Services:     map[model.Component]service.State{model.Kubelet: {Installed: true, Boot: boot}},
		KubeletFiles: inspect.KubeletFiles{Ran: true, Lost: []string{"/etc/kubernetes/kubelet.conf"}, Runtimes: runtimes}}}}
	o.Goal = testenv.Must(goal.Build(c.File, c.Artifacts, Traits(c.File, o.Facts, nil)))
	o.Have = assemble(o.Goal, o, time.Now())
	return o
}

func TestResetHostStaysAdopted(t *testing.T) {
	for _, o := range []*Observation{afterReset(t, "", "enabled"), afterReset(t, "t", "disabled")} {
		if h := o.Have.Hosts["cp1"]; h.Origin != model.FoundPods || !h.Obstacle.Is("") || h.LeftOut != "" {
			t.Errorf("origin %v, obstacle %v, left out: %q", h.Origin, h.Obstacle, h.LeftOut)
		}
		f, _ := o.LostNodeFiles("cp1")
		testenv.Contains(t, f.Problem+f.Fix, "etcd's data, the cluster's keys", "kubeadm reset", "quorate etcd restore", "cp1:/snapshots/last.db")
		if o.Goal.Lost([]string{"cp1"}, nil, nil)(kubeapi.NodeStatus{Name: "cp1", Address: "192.0.2.11"}) {
			t.Error("a restore deletes its Node")
		}
		files := testenv.Must(component.AdoptedKubeletFiles(o.Goal.Hosts["cp1"].Inputs))
		testenv.Contains(t, string(files[len(files)-1].Content), "https://192.0.2.11:6443")
	}
	if afterReset(t, "", "disabled").Have.Hosts["cp1"].Origin.Found() {
		t.Error("a host that was removed from the cluster counts as adopted")
	}
	testenv.Contains(t, afterReset(t, "t", "enabled", "cri-docker").Have.Hosts["cp1"].Obstacle.Or(""), "Docker")
}

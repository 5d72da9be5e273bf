package rotate

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
)

func TestUnsupportedCAs(t *testing.T) {
	keys, err := pki.NewShared(pki.Options{})
	if err != nil {
		t.Fatal(err)
	}
	flag := func(arg string) func(*observe.Observation) {
		return func(ob *observe.Observation) {
			ob.Facts["cp1"].Services[model.ControllerManager] = service.State{Argv: []string{"kube-controller-manager", arg}}
		}
	}
	for name, c := range map[string]struct {
		change func(*observe.Observation)
		says   string
	}{
		"kubeadm's flag":  {flag("--root-ca-file=/etc/kubernetes/pki/ca.crt"), ""},
		"another file":    {flag("--root-ca-file=/etc/bundle.crt"), "quorate rotate ca etcd front-proxy"},
		"a single signer": {flag("--cluster-signing-kubelet-client-cert-file=/etc/kubernetes/pki/ca.crt"), "would not update"},
		"one CA for two":  {func(ob *observe.Observation) { ob.Shared.EtcdCA = keys.CA }, "it is also the etcd CA"},
		"no etcd key":     {func(ob *observe.Observation) { ob.Shared.EtcdCA.Key = nil }, "quorate rotate ca kubernetes front-proxy"},
		"an etcd unit":    {func(ob *observe.Observation) { ob.Goal.Hosts["cp1"].Node.Etcd = true }, "adopted systemd unit"},
		"key elsewhere":   {func(ob *observe.Observation) { ob.Goal.Layout.PKI.KeyElsewhere = true }, "caKeyFile"},
		"serverTLSBootstrap": {func(ob *observe.Observation) { ob.Facts["cp1"] = inspect.Facts{KubeletServing: keys.CA.Cert} },
			"serverTLSBootstrap"},
	} {
		ob := &observe.Observation{Shared: new(keys),
			Facts: map[model.HostID]inspect.Facts{"cp1": {Services: map[model.Component]service.State{}}},
			Goal:  &goal.Goal{File: &spec.Cluster{}, Layout: layout.Kubeadm(), Hosts: map[model.HostID]*goal.Host{"cp1": {}}}}
		c.change(ob)
		if got := unsupported(ob, model.CAKeys); !strings.Contains(got, c.says) || c.says == "" && got != "" {
			t.Errorf("%s: %q", name, got)
		}
	}
}

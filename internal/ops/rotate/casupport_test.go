package rotate

import (
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/inventory"
	"quorate.dev/quorate/internal/pki/pkitest"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
)

func TestUnsupportedCAs(t *testing.T) {
	keys := pkitest.Keys(t)
	flag := func(arg string) func(*observe.Observation) {
		return func(ob *observe.Observation) {
			ob.Facts["cp1"].Services[model.ControllerManager] = service.State{Argv: []string{"kube-controller-manager", arg}}
		}
	}
	oneCA := func(ob *observe.Observation) {
		at := &ob.Goal.Layout.PKI
		at.EtcdCA, at.FrontProxyCA, ob.Shared.EtcdCA, ob.Shared.FrontProxyCA = at.CA, at.CA, keys.CA, keys.CA
	}
	worker := func(has model.Keys) func(*observe.Observation) {
		return func(ob *observe.Observation) {
			ob.Have = model.New("c")
			ob.Have.Put("cp1", model.Host{Roles: model.Worker, Reached: model.Is(true), Keys: model.Is(has)})
			ob.Goal.Want = ob.Have
		}
	}
	for name, c := range map[string]struct {
		change func(*observe.Observation)
		says   string
	}{
		"kubeadm's flag":   {flag("--root-ca-file=/etc/kubernetes/pki/ca.crt"), ""},
		"another file":     {flag("--root-ca-file=/etc/bundle.crt"), "quorate rotate ca etcd front-proxy"},
		"a single signer":  {flag("--cluster-signing-kubelet-client-cert-file=/etc/kubernetes/pki/ca.crt"), "would not update"},
		"one CA for two":   {func(ob *observe.Observation) { ob.Shared.EtcdCA = keys.CA }, "it is also the etcd CA"},
		"no etcd key":      {func(ob *observe.Observation) { ob.Shared.EtcdCA.Key = nil }, "quorate rotate ca kubernetes front-proxy"},
		"one file for all": {oneCA, ""},
		"one file, and a separate front proxy CA": {func(ob *observe.Observation) {
			oneCA(ob)
			ob.Facts["cp1"].Services[model.APIServer] = service.State{Argv: []string{"x", "--requestheader-client-ca-file", "/etc/proxy.pem"}}
		}, "frontProxyCAKey"},
		"an etcd unit with another file": {func(ob *observe.Observation) {
			ob.Facts["cp1"] = inspect.Facts{EtcdFlags: edit.ReadArguments([]string{"--peer-trusted-ca-file=/etc/peers.pem"})}
		}, "/etc/peers.pem"},
		"a worker with the keys":   {worker(model.SharedKeys), "delete /etc/kubernetes/pki/ca.key"},
		"a worker without the CA":  {worker(model.NoKeys), "copy it there"},
		"embedded in kubelet.conf": {func(ob *observe.Observation) { ob.Facts["cp1"] = inspect.Facts{KubeletEmbedded: keys.CA.Cert} }, ""},
		"key elsewhere":            {func(ob *observe.Observation) { ob.Goal.Layout.PKI.KeyElsewhere = true }, "caKeyFile"},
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

func TestUnlistedCertificates(t *testing.T) {
	keys := pkitest.Keys(t)
	cert, _, err := pki.UserClient(keys, "system:kube-proxy", nil, time.Hour, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	h := &goal.Host{}
	ob := &observe.Observation{Shared: &keys, Goal: &goal.Goal{Layout: layout.Systemd(), Hosts: map[model.HostID]*goal.Host{"w1": h}}}
	found := inventory.Service{Credentials: []inventory.Credential{{Path: "/k/proxy.pem", PEM: cert}}}
	if why := strings.Join(notReissued(ob, "w1", model.CAKeys, found), " "); !strings.Contains(why, "/k/proxy.pem") {
		t.Errorf("it is not listed: %q", why)
	}
	if why := strings.Join(notReissued(ob, "w1", []model.Key{model.EtcdCA}, found), " "); why != "" {
		t.Errorf("its CA stays: %s", why)
	}
	h.Certs = []pki.Cert{{Path: "/k/proxy.pem"}}
	if why := strings.Join(notReissued(ob, "w1", model.CAKeys, found), " "); why != "" {
		t.Errorf("it is listed: %s", why)
	}
}

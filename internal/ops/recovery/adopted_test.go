package recovery

import (
	"context"
	"crypto/x509"
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/backup/files"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step"
)

// cp1, at 192.0.2.1, is lost. cp2 takes its place.
const adoptedFile = `apiVersion: quorate.dev/v1alpha1
kind: Cluster
metadata: {name: prod}
spec:
  kubernetes: {version: v1.36.3, flavour: kubeadm}
  network: {cni: none}
  encryption: {provider: none}
  addons: {ownDNS: true}
  hosts:
    - {name: w1, address: 192.0.2.21, roles: [worker]}
    - {name: cp2, address: 192.0.2.2, roles: [control-plane]}
`

const twoMore = `    - {name: cp3, address: 192.0.2.3, roles: [control-plane]}
    - {name: cp4, address: 192.0.2.4, roles: [control-plane]}
`

const (
	noEndpoint = "  loadBalancer: {kind: none}\n  adopted: {from: kubeadm, hosts: [cp1, w1]}\n"
	external   = "  controlPlaneEndpoint: api.example.com:6443\n  loadBalancer: {kind: external}\n" +
		"  adopted: {from: kubeadm, hosts: [cp1, w1]}\n"
	etcdUnit = `  controlPlaneEndpoint: api.example.com:6443
  loadBalancer: {kind: local}
  adopted: {from: kubeadm, hosts: [cp1, w1], etcdUnit: true, paths: {etcdCA: /etc/ssl/etcd/ca.pem, etcdCAKey: /etc/ssl/etcd/ca-key.pem,
    etcdClient: /etc/ssl/etcd/node-cp1.pem, etcdClientKey: /etc/ssl/etcd/node-cp1-key.pem}}
`
)

const savedManifest = `apiVersion: v1
kind: Pod
metadata:
  annotations:
    kubeadm.kubernetes.io/kube-apiserver.advertise-address.endpoint: 192.0.2.1:6443
spec:
  containers:
  - command:
    - kube-apiserver
    - --advertise-address=192.0.2.1
    - --etcd-servers=https://192.0.2.1:2379
    - --service-account-issuer=https://192.0.2.1:6443
    - --encryption-provider-config=/enc/enc.yaml
    image: registry.k8s.io/kube-apiserver:v1.36.3
    livenessProbe:
      httpGet:
        host: 192.0.2.1
`

const kubeadmConfig = `kubernetesVersion: v1.36.3
apiServer:
  extraVolumes: [{name: audit, hostPath: /etc/audit/policy.yaml, mountPath: /policy.yaml, readOnly: true}]
`

func savedHost() files.Host {
	text := map[string]string{"/etc/kubernetes/manifests/kube-apiserver.yaml": savedManifest, "/etc/kubernetes/manifests/kube-vip.yaml": "",
		"/etc/enc/enc.yaml": "resources: []", "/etc/kubernetes/pki/apiserver.key": "old", "/etc/kubernetes/pki/oidc.crt": "oidc",
		"/etc/systemd/system/etcd.service": "[Service]\nExecStart=/usr/local/bin/etcd --name etcd-cp1\n"}
	h := files.Host{Name: "cp1", Address: "192.0.2.1", Encryption: "/etc/enc/enc.yaml", Tree: files.Tree{Files: map[string]files.File{}},
		Units: map[string]files.Unit{"etcd.service": {Files: []string{"/etc/systemd/system/etcd.service"}}},
		Needs: map[string][]string{"kube-apiserver": {"+/etc/enc", "+/etc/kubernetes/pki"}}}
	for p, t := range text {
		h.Files[p] = files.File{Mode: 0o600, Text: []byte(t)}
	}
	return h
}

// lostCluster observes empty control plane nodes and a running w1, whose kubelet uses server.
func lostCluster(t *testing.T, more, server string, saved ...files.Host) (Survey, goal.Recovery) {
	t.Helper()
	text := adoptedFile + more
	if strings.Contains(more, "from: units") {
		text = strings.Replace(text, ", flavour: kubeadm", "", 1)
	}
	file, _, err := spec.Parse("t.yaml", []byte(text))
	keys, errKeys := pki.NewShared(pki.Options{})
	versions, errVersions := artifact.Resolve("v1.36.3", nil)
	if err := errors.Join(err, errKeys, errVersions); err != nil {
		t.Fatal(err)
	}
	keys.Encryption = nil
	at, up := goal.LayoutOf(file), service.State{Installed: true, Up: true}
	facts := map[model.HostID]inspect.Facts{
		"w1": {Arch: "x86_64", Addresses: []string{"192.0.2.21"}, Server: server, Resolved: []string{"192.0.2.1"}, Kubelet: true,
			EndpointAt: []string{"192.0.2.1"}, KubeletCert: &x509.Certificate{}, Files: map[string][]byte{at.PKI.CA.Cert: keys.CA.Cert},
			Services: map[model.Component]service.State{model.Kubelet: up, model.Containerd: up}, ProxyPeers: []string{"192.0.2.1:6443"}},
	}
	do := goal.Recovery{At: "cp2", Others: model.SetOf[model.HostID]("192.0.2.1"), Recovery: etcd.Recovery{ID: "1", From: "s.db",
		Supersedes: []string{etcd.LostCluster}, Outside: []string{"192.0.2.1"}}}
	for _, h := range file.Spec.Hosts[1:] {
		facts[model.HostID(h.Name)], do.NewHosts = inspect.Facts{Arch: "x86_64", Addresses: []string{h.Address}}, append(do.NewHosts, h.Name)
	}
	traits := observe.Traits(file, facts, nil)
	traits["cp2"] = goal.HostTraits{Blank: true, Restored: true, Lost: do.Outside}
	g, err := goal.Build(file, goal.Artifacts{Versions: versions}, traits)
	if err != nil {
		t.Fatal(err)
	}
	g.Backup, g.Recovery = &goal.Backup{Keys: keys, Bundle: files.Collect(keys, at, saved...)}, &do
	g.Want.Recovery, g.Want.Survivor = do.Model(), do.At
	ob := &observe.Observation{Goal: g, Facts: facts, API: observe.APIView{Err: errors.New("down")},
		Etcd: observe.EtcdView{Err: errors.New("down")}}
	ob.Assemble(time.Now())
	empty := hosttest.New("cp2")
	empty.Handle(func(_ context.Context, c host.Cmd, in []byte) (host.Result, error) {
		return hosttest.Framed(in, "output", strings.Join(c.Args, "\n")) // it has none of the paths
	})
	return Survey{ob: ob, hosts: map[model.HostID]host.Host{"cp2": empty}}, do
}

// The controllers evict the pods of a worker that cannot reach them, so they start only after it can.
func TestAdoptedWorkersReconnectFirst(t *testing.T) {
	for name, c := range map[string]struct{ more, server, reconnects string }{
		"no endpoint":      {noEndpoint, "https://192.0.2.1:6443", "w1 point-kubelet"},
		"external":         {external, "https://api.example.com:6443", "w1 reach-endpoint"},
		"external, three":  {twoMore + external, "https://api.example.com:6443", "w1 reach-endpoint"},
		"etcd unit, three": {twoMore + etcdUnit, "https://api.example.com:6443", "w1 point-kubelet"},
		"units, three":     {twoMore + handWritten, "https://api.example.com:6443", "w1 reach-endpoint"},
		"etcd unit":        {etcdUnit, "https://api.example.com:6443", "w1 point-kubelet"},
	} {
		s, _ := lostCluster(t, c.more, c.server, savedHost())
		p := plan.Make(s.ob.Have, s.ob.Goal.Want, step.Rules())
		var steps []string
		for _, stage := range p.Stages {
			for _, one := range stage.Steps {
				steps = append(steps, string(one.About().Host)+" "+one.About().Kind)
			}
		}
		at := slices.Index(steps, c.reconnects)
		controllers := slices.IndexFunc(steps, func(s string) bool { return strings.HasSuffix(s, " run-kube-controller-manager") })
		if len(p.Blocked)+len(p.Deferred) > 0 || at < 0 || at > controllers {
			t.Errorf("%s:\n%s", name, p.Text())
		}
	}
}

func TestSavedFilesAreAdaptedToTheNewHost(t *testing.T) {
	s, _ := lostCluster(t, etcdUnit, "https://api.example.com:6443", savedHost())
	saved, err := s.ob.Goal.SavedFor(s.ob.Goal.Hosts["cp2"], []byte("kubernetesVersion: v1.36.3"))
	if err != nil {
		t.Fatal(err)
	}
	if got := slices.Sorted(maps.Keys(saved.Files)); !slices.Equal(got, []string{"/etc/enc/enc.yaml", "/etc/kubernetes/pki/oidc.crt"}) {
		t.Errorf("restores %q", got)
	}
	want := strings.NewReplacer("issuer=https://192.0.2.1", "issuer=https://192.0.2.1", "192.0.2.1", "192.0.2.2").Replace(savedManifest)
	if m := saved.Manifests; len(m) != 1 || m[0].Path != "/etc/quorate/stopped/kube-apiserver.yaml" || string(m[0].Content) != want {
		t.Errorf("manifests: %+v", m)
	}
}

func TestRestoreOntoNewHostsIsRefused(t *testing.T) {
	edited := func(path, text string) []files.Host {
		h := savedHost()
		h.Files[path] = files.File{Text: []byte(text)}
		return []files.Host{h}
	}
	plain := []byte("kubernetesVersion: v1.36.3")
	for _, c := range []struct {
		more  string
		saved []files.Host
		old   contents
		want  string
	}{
		{noEndpoint, nil, contents{}, "kubeadm's configuration cannot be read"},
		{noEndpoint, nil, contents{kubeadm: []byte(kubeadmConfig)}, "needs /etc/audit/policy.yaml, which the backup does not have"},
		{noEndpoint, nil, contents{kubeadm: plain, encrypted: "/registry/secrets/a/b"}, "the backup has no encryption configuration"},
		{etcdUnit, nil, contents{kubeadm: plain}, "does not have etcd's unit"},
		{etcdUnit, []files.Host{savedHost()}, contents{kubeadm: plain, etcdVersion: "3.5.0"}, "the snapshot is of etcd 3.5"},
		{noEndpoint, edited("/etc/enc/enc.yaml", "resources: [{providers: [{kms: {name: v, endpoint: 'unix:///run/kms.sock'}}]}]"),
			contents{kubeadm: plain}, "KMS plugin at /run/kms.sock"},
		{noEndpoint, edited("/etc/kubernetes/manifests/kube-apiserver.yaml", strings.ReplaceAll(savedManifest, "1.36.3", "1.35.1")),
			contents{kubeadm: plain}, "the backup is of Kubernetes v1.35.1"},
		{noEndpoint, edited("/etc/kubernetes/manifests/kube-apiserver.yaml", strings.NewReplacer("1.36.3", "1.30.1",
			"--service-account-issuer", "--cloud-provider").Replace(savedManifest)),
			contents{kubeadm: plain, version: "v1.36.1"}, "has --cloud-provider, which v1.36.3 does not accept"},
	} {
		s, do := lostCluster(t, c.more, "https://192.0.2.1:6443", c.saved...)
		if _, err := s.checkFiles(t.Context(), &do, c.old); !errors.Is(err, ErrRefused) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("got %v, want %q", err, c.want)
		}
	}
	complete := savedHost()
	for _, name := range []string{"etcd", "kube-controller-manager", "kube-scheduler"} {
		text := strings.ReplaceAll(savedManifest, "kube-apiserver", name)
		complete.Files["/etc/kubernetes/manifests/"+name+".yaml"] = files.File{Text: []byte(text)}
	}
	s, do := lostCluster(t, noEndpoint, "https://192.0.2.1:6443", complete)
	notes, err := s.checkFiles(t.Context(), &do, contents{kubeadm: plain, encrypted: "/registry/secrets/a/b"})
	if err != nil || len(notes) != 1 || !strings.Contains(notes[0], "kube-vip.yaml") || do.Kubeadm == nil {
		t.Errorf("a complete backup: %q, %v", notes, err)
	}
	bare, _ := lostCluster(t, noEndpoint, "https://192.0.2.1:6443", files.Host{Name: "cp1", Address: "192.0.2.1"})
	for flag, location := range map[string]bool{"with --keys.": false, "with --keys-archive ": true} {
		bare.fromLocation = location
		notes, err = bare.checkFiles(t.Context(), &do, contents{kubeadm: plain})
		if err != nil || len(notes) != 1 || !strings.Contains(notes[0], "kube-apiserver") || !strings.Contains(notes[0], flag) {
			t.Errorf("a backup without manifests: %q, %v", notes, err)
		}
	}
	s.ob.Shared.CA.Missing = "/etc/kubernetes/pki/ca.key"
	if _, err := s.checkFiles(t.Context(), &do, contents{kubeadm: plain}); !errors.Is(err, ErrRefused) {
		t.Errorf("without the CA key: %v", err)
	}
}

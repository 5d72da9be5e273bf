package observe

import (
	"crypto/x509"
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/observe/observetest"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/testenv"
)

// The stored file and the marker files distinguish removed hosts from those that were never in the file.
func TestUnlisted(t *testing.T) {
	node := func(address string) kubeapi.NodeStatus { return kubeapi.NodeStatus{Address: address, Ready: true} }
	takesAddress := func(cp2 inspect.Facts) func(*Observation) {
		return func(o *Observation) {
			o.API.Nodes["w9"], o.API.Applied, o.Facts["cp2"] = node("192.0.2.2"), append(o.API.Applied, "w9"), cp2
		}
	}
	for name, at := range map[string]struct {
		change func(*Observation)
		kept   bool
	}{
		"joined by hand": {func(*Observation) {}, true},
		"was in the file applied last": {func(o *Observation) {
			o.API.Departed = []kubeapi.Departed{{Name: "w9", Address: "192.0.2.9"}}
		}, false},
		"another machine, joined by the name of one that left": {func(o *Observation) {
			o.API.Departed = []kubeapi.Departed{{Name: "w9", Address: "192.0.2.9"}}
			o.Facts["w9"] = inspect.Facts{Server: "https://192.0.2.1:6443"}
		}, true},
		"was there under another address": {func(o *Observation) { o.API.Applied = append(o.API.Applied, "w9") }, false},
		"its drain was cut short": {func(o *Observation) {
			o.API.Nodes["w9"] = kubeapi.NodeStatus{Address: "192.0.2.9", Leaving: true}
		}, false},
		"bears the cluster's mark":     {func(o *Observation) { o.Facts["w9"] = inspect.Facts{Marker: "prod"} }, false},
		"the cluster has kept no file": {func(o *Observation) { o.API.Applied = nil }, false},
		"adopted, and has kept no file": {func(o *Observation) {
			o.API.Applied, o.Goal.Layout.Origins = nil, model.AllOf(model.FoundPods)
		}, true},
		"adopted, and was found":         {func(o *Observation) { o.Goal.File.Spec.Adopted = &spec.Adopted{Hosts: []string{"w9"}} }, false},
		"the machine has another name":   {func(o *Observation) { o.API.Nodes["w9"] = node("192.0.2.2") }, true},
		"another machine has its place":  {func(o *Observation) { o.API.Nodes["w9"] = kubeapi.NodeStatus{Address: "192.0.2.2"} }, false},
		"others run etcd: theirs anyway": {func(o *Observation) { o.Goal.Layout.Origins[model.Etcd] = model.Elsewhere }, false},

		"just reinstalled and renamed":    {takesAddress(inspect.Facts{}), false},
		"set up again under the new name": {takesAddress(inspect.Facts{MemberName: "cp2", KubeletCert: new(x509.Certificate)}), false},
		"being set up, and no longer in the stored file": {func(o *Observation) {
			o.API.Nodes["w9"], o.Facts["cp2"] = node("192.0.2.2"), inspect.Facts{Marker: "prod"}
		}, false},
		"renamed in the file only": {takesAddress(inspect.Facts{KubeletCert: new(x509.Certificate)}), true},
		"renamed, and unreachable": {takesAddress(inspect.Facts{Err: errors.New("timeout")}), true},
	} {
		g := observetest.Three(t).Goal(t) // cp1 to cp3 at 192.0.2.1 to 3
		o := &Observation{Goal: g, Facts: map[model.HostID]inspect.Facts{"w9": {Err: errors.New("it is a node that is not in the file")}},
			API: APIView{Nodes: map[model.HostID]kubeapi.NodeStatus{"w9": node("192.0.2.9")}, Applied: []string{"cp1", "cp2", "cp3"}}}
		at.change(o)
		if got := assemble(g, o, time.Now()).Hosts["w9"].Unlisted; got != at.kept {
			t.Errorf("%s: kept %t, want %t", name, got, at.kept)
		}
	}
}

// A manually joined control plane node counts toward quorum, and a line for the cluster file is suggested.
func TestJoinedControlPlane(t *testing.T) {
	g := observetest.Three(t).Goal(t)
	member := etcd.Member{ID: 0xab, Name: "cp4", PeerURLs: []string{"https://192.0.2.4:2380"}, ClientURLs: []string{"https://192.0.2.4:2379"}}
	o := &Observation{Goal: g, Facts: map[model.HostID]inspect.Facts{"cp4": {Err: errors.New("it is a node that is not in the file")}},
		Etcd: EtcdView{Members: map[model.HostID]etcd.Member{"cp4": member}, Status: map[model.HostID]etcd.Status{"cp4": {Leader: 1}}},
		API: APIView{Applied: []string{"cp1"}, Nodes: map[model.HostID]kubeapi.NodeStatus{"cp4": {Name: "cp4", Address: "192.0.2.4", Ready: true,
			Labels: map[string]string{kubeapi.ControlPlaneLabel: ""}, Taints: []corev1.Taint{{Key: kubeapi.ControlPlaneLabel}}}}}}
	o.Have = assemble(g, o, time.Now())
	if !o.Have.Quorum("") {
		t.Errorf("a member that serves does not count: %+v", o.Have.Hosts["cp4"])
	}
	if says := strings.Join(o.JoinedByOthers(), "\n"); !strings.Contains(says, "- {name: cp4, address: 192.0.2.4, roles: [control-plane]}") ||
		strings.Contains(says, "does not respond") {
		t.Errorf("says %s", says)
	}
	delete(o.Etcd.Status, "cp4")
	o.Have = assemble(g, o, time.Now())
	if says := strings.Join(o.JoinedByOthers(), "\n"); o.Have.Quorum("") || !strings.Contains(says, "etcdctl member remove ab") {
		t.Errorf("one that does not answer: %s", says)
	}
}

// Service account tokens may be signed with the API server's key. Its certificate is then read for two reasons, and the probe must still
// succeed.
func TestOneFileForTwo(t *testing.T) {
	at := elsewhere(t)
	cert := filepath.Join(t.TempDir(), "apiserver.pem")
	testenv.WriteFile(t, cert, "-----BEGIN CERTIFICATE-----\nx\n-----END CERTIFICATE-----\n", 0o600)
	at.PKI.SAPub = cert
	g := &goal.Goal{Layout: at, Hosts: map[model.HostID]*goal.Host{"cp1": {Certs: []pki.Cert{{Path: cert, KeyPath: cert + "-key"}}}}}
	testenv.WriteFile(t, cert+"-key", "key\n", 0o600)
	f := inspect.Probe(t.Context(), here(t, map[string]string{"systemctl": ""}), g, "cp1", limits.Probe)
	if f.Err != nil || !strings.Contains(string(f.Files[cert]), "BEGIN CERTIFICATE") {
		t.Errorf("%v, %q", f.Err, f.Files[cert])
	}
}

// While no API server responds, it is unknown whether a member was ever in the file, so it is not removed.
func TestNobodyTellsWhoJoined(t *testing.T) {
	g := observetest.Three(t).Goal(t)
	o := &Observation{Goal: g, Facts: map[model.HostID]inspect.Facts{"cp9": {Err: errors.New("no route to host")}, "cp8": {Marker: "prod"}},
		API:  APIView{Err: errors.New("no API server answers")},
		Etcd: EtcdView{Agreed: true, Members: map[model.HostID]etcd.Member{"cp9": {}, "cp8": {}}}}
	c := assemble(g, o, time.Now())
	if !c.Hosts["cp9"].Unlisted || c.Hosts["cp8"].Unlisted {
		t.Errorf("only cp8 bears a mark; left alone are cp9 (%t) and cp8 (%t)", c.Hosts["cp9"].Unlisted, c.Hosts["cp8"].Unlisted)
	}
}

package rotate

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/inventory"
	"quorate.dev/quorate/internal/pki/pkitest"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestCertificatesInEtcdDirectoryCountAsReissued(t *testing.T) {
	keys, dir, elsewhere := pkitest.Keys(t), t.TempDir(), t.TempDir()
	keys.EtcdCA = keys.CA
	issue := func(base string) inventory.Credential {
		cert, key, err := pki.UserClient(keys, "etcd", nil, time.Hour, time.Now())
		testenv.Check(t, err)
		return inventory.Credential{PEM: cert, Path: testenv.WriteFile(t, base+".pem", cert, 0o600),
			Key: testenv.WriteFile(t, base+"-key.pem", key, 0o600)}
	}
	member, admin, keyless := issue(dir+"/member"), issue(dir+"/admin"), issue(dir+"/keyless")
	outside, linked := issue(elsewhere+"/outside"), issue(elsewhere+"/linked")
	link := filepath.Join(dir, "linked.pem")
	testenv.Check(t, os.Remove(keyless.Key), os.Symlink(linked.Path, link))
	linked.Path = link
	otherKey := admin
	otherKey.Key = outside.Key

	at := layout.Kubeadm()
	at.PKI.EtcdCA.Cert = filepath.Join(dir, "ca.pem")
	cp1 := &goal.Host{Node: topology.Node{Name: "cp1", Etcd: true}, Certs: []pki.Cert{{Path: member.Path, KeyPath: member.Key, OnlyEnd: true}},
		Services: [model.NumComponents]*service.Service{model.Etcd: {}}}
	check := func(inv inventory.Inventory) (string, error) {
		ob := &observe.Observation{Shared: &keys, Goal: &goal.Goal{Layout: at, Hosts: map[model.HostID]*goal.Host{"cp1": cp1}},
			Facts: map[model.HostID]inspect.Facts{"cp1": {Inventory: inv, Files: map[string][]byte{member.Path: member.PEM}}}}
		notes, err := checkCertsInUse(t.Context(), map[model.HostID]host.Host{"cp1": hosttest.Local("cp1")}, ob, model.CAKeys)
		return strings.Join(notes, "\n"), err
	}

	for i, cred := range []inventory.Credential{admin, keyless, outside, linked, otherKey} {
		reissued, uses := i == 0, []inventory.Credential{cred}

		for name, inv := range map[string]inventory.Inventory{
			"a unit":       {Others: []inventory.Service{{Name: "backup.service", Credentials: uses}}},
			"a static pod": {Others: []inventory.Service{{Name: "pod backup.yaml", Credentials: uses}}},
			"containerd":   {Components: [model.NumComponents]inventory.Service{model.Containerd: {Name: "containerd.service", Credentials: uses}}},
		} {
			notes, err := check(inv)
			testenv.Check(t, err)
			if strings.Contains(notes, "gets a new certificate") != reissued || strings.Contains(notes, "is not reissued") == reissued {
				t.Errorf("%s uses %s with %s: %s", name, cred.Path, cred.Key, notes)
			}
		}

		var inv inventory.Inventory
		inv.Components[model.Etcd].Credentials = uses
		if _, err := check(inv); err == nil || !strings.Contains(err.Error(), "uses "+cred.Path) {
			t.Errorf("etcd itself uses %s, which quorate does not observe: %v", cred.Path, err)
		}
	}
}

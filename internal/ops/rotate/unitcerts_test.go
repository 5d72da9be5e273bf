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

// Installers put ETCDCTL_CERT into the environment of etcd's unit, and their backup services use that certificate too.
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

	for _, cred := range []inventory.Credential{admin, keyless, outside, linked} {
		reissued := cred.Path == admin.Path

		var inv inventory.Inventory
		inv.Components[model.Etcd].Credentials = []inventory.Credential{member, cred}
		_, err := check(inv)
		if refused := err != nil && strings.Contains(err.Error(), "uses "+cred.Path); refused == reissued || reissued && err != nil {
			t.Errorf("etcd's unit names %s: %v", cred.Path, err)
		}

		notes, err := check(inventory.Inventory{Others: []inventory.Service{{Name: "backup.service", Credentials: []inventory.Credential{cred}}}})
		testenv.Check(t, err)
		if strings.Contains(notes, "gets a new certificate") != reissued || strings.Contains(notes, "is not reissued") == reissued {
			t.Errorf("another service uses %s: %s", cred.Path, notes)
		}
	}
}

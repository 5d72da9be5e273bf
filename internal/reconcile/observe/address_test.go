package observe

import (
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/observe/observetest"
	"quorate.dev/quorate/internal/util/lists"
)

// While etcd is down there is no member list, but a changed address must still be detected before anything is rewritten for it.
func TestNewAddressOfAStoppedMember(t *testing.T) {
	o := observetest.Three(t)
	g, err := goal.Build(o.File, o.Artifacts, nil)
	if err != nil {
		t.Fatal(err)
	}
	shared, err := pki.NewShared(pki.Options{})
	if err != nil {
		t.Fatal(err)
	}
	path := g.Layout.PKI.Leaf(pki.EtcdPeer).Cert
	for issuedFor, blocked := range map[model.HostID]bool{"cp1": false, "cp3": true} {
		peer, _ := lists.Find(g.Hosts[issuedFor].Certs, func(c pki.Cert) bool { return c.Path == path })
		cert, _, err := pki.Issue(shared, peer, time.Now())
		if err != nil {
			t.Fatal(err)
		}
		f := inspect.Facts{Arch: "x86_64", Marker: "prod", Data: true, Addresses: []string{"192.0.2.1"}, Files: map[string][]byte{path: cert}}
		got := obstacle(g, &Observation{Facts: map[model.HostID]inspect.Facts{"cp1": f}}, "cp1", f)
		if (got != "") != blocked || blocked && !strings.Contains(got, "restore 192.0.2.3") || strings.Contains(got, "remove cp1") {
			t.Errorf("with the certificate of %s: %q", issuedFor, got)
		}
	}
}

func TestSecondManifestBlocks(t *testing.T) {
	o := observetest.Three(t)
	o.File.Spec.Kubernetes.Flavour = "kubeadm"
	g, err := goal.Build(o.File, o.Artifacts, nil)
	if err != nil {
		t.Fatal(err)
	}
	f := inspect.Facts{Arch: "x86_64", Marker: "prod", Addresses: []string{"192.0.2.1"}}
	f.Overrides[model.Scheduler].Manifests = []string{"/etc/kubernetes/manifests/kube-scheduler.orig"}
	if got := obstacle(g, &Observation{}, "cp1", f); !strings.Contains(got, "kube-scheduler.orig is a second manifest") {
		t.Errorf("%q", got)
	}
}

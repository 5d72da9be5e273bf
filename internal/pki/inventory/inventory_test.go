package inventory

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/pkitest"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestExpiredOfOthers(t *testing.T) {
	keys, now := pkitest.Keys(t), time.Now()
	validFor := func(lifetime time.Duration) []byte {
		cert, _, err := pki.UserClient(keys, "agent", nil, lifetime, now)
		testenv.Check(t, err)
		return cert
	}
	short, long := validFor(time.Hour), validFor(3*time.Hour)
	inv := Inventory{Others: []Service{{Name: "agent.service", Credentials: []Credential{
		{Path: "/expired.pem", Key: "/expired.key", PEM: short},
		{Path: "/valid.pem", Key: "/valid.key", PEM: long},
		{Path: "/keyless.pem", PEM: short},
		{Path: "/root/.kube/config", Key: "/root/.kube/config", PEM: short, InKubeconfig: true},
	}}}}

	if got := inv.ExpiredOfOthers(now.Add(2 * time.Hour)); !maps.Equal(got, map[string]string{"/expired.pem": "/expired.key"}) {
		t.Error(got)
	}
}

func TestKubeletFollowsItsKubeconfig(t *testing.T) {
	const moved = "/opt/kubelet/kubelet-client-current.pem"
	usual := layout.Systemd().Kubelet
	for _, tc := range []struct {
		cred Credential
		want string
	}{
		{Credential{Path: moved, InKubeconfig: true}, moved},
		{Credential{Path: moved, InKubeconfig: true, ForBootstrap: true}, usual.ClientPEM},
		{Credential{Path: "/opt/kubelet/kubelet-server-current.pem"}, usual.ClientPEM},
		{Credential{Path: "/opt/kubelet.pem", Key: "/opt/kubelet.key", InKubeconfig: true}, usual.ClientPEM},
	} {
		var inv Inventory
		inv.Components[model.Kubelet].Credentials = []Credential{tc.cred}
		if got := inv.Kubelet(usual).ClientPEM; got != tc.want {
			t.Errorf("%+v: %s", tc.cred, got)
		}
	}
}

func TestEtcdDoesNotPresentCertificateOfEtcdctl(t *testing.T) {
	cert, _, err := pki.UserClient(pkitest.Keys(t), "etcd", nil, time.Hour, time.Now())
	testenv.Check(t, err)
	const member, admin = "/ssl/member.pem", "/ssl/admin.pem"

	for _, tc := range []struct {
		refs []reference
		want string
	}{
		{[]reference{{"etcdctl_cert", admin}, {"etcd_peer_cert_file", member}}, member},
		{[]reference{{"--peer-cert-file", member}, {"etcdctl_cert_file", admin}}, member},
		{[]reference{{"etcdctl_cert", member}, {"etcd_peer_cert_file", member}}, member},
		{[]reference{{"etcdctl_cert", admin}}, admin},
	} {
		g := graph{"a.service": {refs: tc.refs}, member: {File: File{Path: member, Certs: cert}}, admin: {File: File{Path: admin, Certs: cert}}}
		s := g.service("a.service")
		if len(s.Credentials) != 1 || s.Credentials[0].Path != tc.want {
			t.Errorf("%v: %d certificates, want only %s", tc.refs, len(s.Credentials), tc.want)
		}
		if saved := s.Paths(File.IsRecognized); slices.Contains(saved, admin) != strings.Contains(fmt.Sprint(tc.refs), admin) {
			t.Errorf("%v: backups would have %v", tc.refs, saved)
		}
	}
}

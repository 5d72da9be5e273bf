package inventory

import (
	"maps"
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

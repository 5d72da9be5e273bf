package endpoint

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/remote/remotetest"
	"quorate.dev/quorate/internal/reconcile/step/precond"
)

// Once admin.conf has the endpoint, no plan has this step again.
func TestAdminConfChangesLast(t *testing.T) {
	const endpoint, old = "https://192.0.2.9:8443", `apiVersion: v1
kind: Config
clusters:
- name: c
  cluster:
    server: https://192.0.2.1:6443
contexts:
- name: c
  context: {cluster: c, user: u}
current-context: c
users:
- name: u
  user: {token: t}
`
	for super, succeeds := range map[string]bool{old: true, "{": false} {
		e, _ := remotetest.Recording()
		h, at := e.Host.(*hosttest.Fake), e.Goal.Layout.PKI
		h.Put(at.ConfFile(pki.AdminConf), old)
		h.Put(at.ConfFile(pki.SuperAdminConf), super)
		err := PointAdmin{precond.Host{ID: "cp1", Want: &model.Host{AdminServer: model.Is(endpoint)}}}.Do(t.Context(), e)
		for _, name := range []string{pki.AdminConf, pki.SuperAdminConf} {
			if f, _ := h.File(at.ConfFile(name)); (err == nil) != succeeds || strings.Contains(string(f.Content), endpoint) != succeeds {
				t.Errorf("%v; %s is\n%s", err, name, f.Content)
			}
		}
	}
}

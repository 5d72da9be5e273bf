package goal

import (
	"maps"
	"slices"
	"testing"

	"quorate.dev/quorate/internal/backup/files"
)

// In a cluster that quorate created, only the files that the cluster file names come from the backup.
func TestOwnClusterRestoresTheFilesThatItsFlagsName(t *testing.T) {
	g := build(t, `apiVersion: quorate.dev/v1alpha1
kind: Cluster
metadata: {name: t}
spec:
  kubernetes: {version: v1.36.3}
  controlPlaneEndpoint: api.t.example.com:8443
  components:
    kube-apiserver: {extraArgs: {audit-webhook-config-file: /etc/site/webhook.yaml, tracing-config-file: /etc/site/tracing.yaml}}
  hosts: [{name: cp2, address: 192.0.2.12, roles: [control-plane]}]
`, nil)
	old := files.Host{Units: map[string]files.Unit{"kube-apiserver.service": {}}, Tree: files.Tree{Files: map[string]files.File{
		"/etc/site/webhook.yaml":            {Text: []byte("ca: /etc/site/ca.pem\nkey: /etc/kubernetes/pki/apiserver.key")},
		"/etc/site/ca.pem":                  {},
		"/etc/kubernetes/pki/apiserver.key": {},
		"/etc/kubernetes/audit-policy.yaml": {},
	}}}
	g.Backup = &Backup{Bundle: &files.Bundle{Hosts: []files.Host{old}}}
	saved, err := g.SavedFor(g.Hosts["cp2"], nil)
	got := slices.Sorted(maps.Keys(saved.Files))
	if err != nil || !slices.Equal(got, []string{"/etc/site/ca.pem", "/etc/site/webhook.yaml"}) || len(saved.Manifests) > 0 ||
		!slices.Equal(saved.Lacks, []string{"/etc/site/tracing.yaml"}) {
		t.Errorf("restores %q and lacks %q: %v", got, saved.Lacks, err)
	}
}

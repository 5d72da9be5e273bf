package rehearse_test

import (
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/backup/files"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/ops/drill/rehearse"
	"quorate.dev/quorate/internal/ops/scratch"
	"quorate.dev/quorate/internal/ops/scratch/scratchtest"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/testenv"
)

const clusterFile = `apiVersion: quorate.dev/v1alpha1
kind: Cluster
metadata: {name: prod}
spec:
  kubernetes: {version: v1.36.3}
  controlPlaneEndpoint: 192.0.2.9:6443
  loadBalancer: {kind: external}
  hosts: [{name: cp1, address: 192.0.2.1, roles: [control-plane]}]
`

// Without a cluster, Secrets are read back with whatever key of the archive they need, and a missing key is named.
func TestWithoutACluster(t *testing.T) {
	keys := testenv.Must(pki.NewShared(pki.Options{Now: time.Now}))
	cluster := scratchtest.Serve(t, "", keys.Encryption, scratch.Options{})
	cluster.Create(t, "/api/v1/namespaces", `{"metadata":{"name":"shop"}}`)
	cluster.Create(t, "/api/v1/namespaces/shop/secrets", `{"metadata":{"name":"login"},"stringData":{"password":"x"}}`)
	snapshot := cluster.Snapshot(t)
	cluster.Close()
	testenv.Run(t, exec.Command("sh", "-c", `gzip <"$0" >"$0.gz"; head -c -32 "$0" >"$0.copy"`,
		snapshot))
	run := func(t *testing.T, file string, b *files.Bundle) rehearse.Result {
		b.ClusterFile = []byte(clusterFile)
		testenv.Must(0, os.WriteFile(file+etcd.KeysSuffix, testenv.Must(b.Tar(time.Now())), 0o600))
		r, err := rehearse.Job{File: file, Binaries: func(v artifact.Versions) ([]artifact.File, error) {
			if v.Kubernetes != "v1.36.3" {
				t.Errorf("the binaries of %s were requested", v.Kubernetes)
			}
			return scratchtest.Binaries(t), nil
		}}.Run(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	t.Run("a retired key", func(t *testing.T) {
		t.Parallel()
		later := keys
		for range 3 {
			later = testenv.Must(later.Rotate(model.EncryptionKey))
		}
		if r := run(t, snapshot+".gz", files.Collect(later, layout.Systemd())); r.Secrets != 1 || len(r.Problems) > 0 {
			t.Error(r.Text())
		}
	})
	t.Run("an adopted cluster's own file, and a bare database", func(t *testing.T) {
		t.Parallel()
		h := files.Host{Name: "cp1", Encryption: "/etc/enc.yaml"}
		h.Files = map[string]files.File{h.Encryption: {Mode: 0o600, Text: keys.Encryption}}
		b := files.Collect(keys, layout.Systemd(), h)
		delete(b.Keys, layout.Systemd().PKI.Encryption)
		if r := run(t, snapshot+".copy", b); r.Secrets != 1 || len(r.Problems) > 0 || !strings.Contains(r.Text(), "member/snap/db") {
			t.Error(r.Text())
		}
	})
	t.Run("another cluster's keys", func(t *testing.T) {
		t.Parallel()
		r := run(t, snapshot, files.Collect(testenv.Must(pki.NewShared(pki.Options{Now: time.Now})), layout.Systemd()))
		if r.Secrets != 0 || !strings.Contains(r.Text(), "FAILED: /registry/secrets/shop/login is encrypted with the key") {
			t.Error(r.Text())
		}
	})
}

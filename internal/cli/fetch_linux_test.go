package cli

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/ops/scratch"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/util/testenv"
)

// offlineCluster has a mirror that refuses connections.
const offlineCluster = `apiVersion: quorate.dev/v1alpha1
kind: Cluster
metadata: {name: prod}
spec:
  loadBalancer: {kind: none}
  artifacts: {baseURLs: {dl.k8s.io: "https://127.0.0.1:1"}}
  hosts: [{name: cp1, address: 192.0.2.11, roles: [control-plane, worker], arch: ` + runtime.GOARCH + `}]
`

// stockStore switches to a new store, with a placeholder for every binary.
func stockStore(t *testing.T, v artifact.Versions) {
	cache := t.TempDir()
	t.Setenv("XDG_CACHE_HOME", cache)
	write := func(path, text string) {
		path = filepath.Join(cache, "quorate", path)
		testenv.Check(t, os.MkdirAll(filepath.Dir(path), 0o755))
		testenv.WriteFile(t, path, text, 0o755)
	}
	files := map[string]artifact.Record{}
	for _, name := range append(artifact.SystemdNames(), "kubeadm") {
		files[name] = artifact.Record{SHA256: fmt.Sprintf("%x", sha256.Sum256([]byte(name))), Size: int64(len(name))}
		write("store/sha256/"+files[name].SHA256+"/"+name, name)
	}
	for _, c := range []string{"kubernetes", "etcd", "containerd", "runc", "cni", "crictl"} {
		key := artifact.Key{Source: "upstream", Component: c, Version: v.Get(c), Arch: runtime.GOARCH}
		text, err := json.Marshal(artifact.Entry{Key: key, Files: files})
		testenv.Check(t, err)
		write("index/"+c+".json", string(text))
	}
}

// A bundle holds exactly what artifacts build fetches, so it shows whether that is enough on a machine with no other source.
func TestArtifactsPrepareForAnEmergency(t *testing.T) {
	for name, settings := range map[string]string{
		"kubeadm": "  kubernetes: {version: v1.36.3, flavour: kubeadm}\n  imageRepository: registry.example\n",
		"hand-written units": "  kubernetes: {version: v1.36.3}\n  network: {cni: none}\n  encryption: {provider: none}\n" +
			"  addons: {ownDNS: true}\n  adopted: {from: units, hosts: [cp1], addresses: {cp1: 192.0.2.11}, runs: {etcd: cp1, " +
			"kube-apiserver: cp1, kube-controller-manager: cp1, kube-scheduler: cp1, kubelet: cp1, containerd: cp1}}\n",
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			t.Setenv("PATH", "") // neither Go nor conda
			testenv.WriteFile(t, "cluster.yaml", offlineCluster+settings, 0o600)
			file, _, err := spec.Parse("cluster.yaml", []byte(offlineCluster+settings))
			testenv.Check(t, err)
			v, err := goal.VersionsOf(file)
			testenv.Check(t, err)
			stockStore(t, v)
			var out bytes.Buffer
			if code := Main([]string{"artifacts", "bundle"}, nil, &out, &out); code != 0 {
				t.Fatal(&out)
			}

			t.Setenv("XDG_CACHE_HOME", t.TempDir())
			cmd := &cobra.Command{Use: "undo"}
			cmd.SetContext(t.Context())
			cmd.SetErr(&out)
			s := &session{file: file, target: &target{file: "cluster.yaml", restores: true}, arts: goal.Artifacts{Versions: v}}
			for _, empty := range []bool{true, false} {
				out.Reset()
				s.announceFetch(cmd)
				if strings.Contains(out.String(), "containerd") != empty {
					t.Errorf("the store is empty: %t; a restore says %q", empty, &out)
				}
				out.Reset()
				_, err = s.target.localBinaries(cmd, file, v, scratch.Binaries)
				testenv.Check(t, err)
				if strings.HasPrefix(out.String(), "note: undo first has to fetch etcd") != empty {
					t.Errorf("the store is empty: %t; undo says %q", empty, &out)
				}
			}
			_, err = s.target.fetcher(cmd, file).All(t.Context())
			testenv.Check(t, err)
		})
	}
}

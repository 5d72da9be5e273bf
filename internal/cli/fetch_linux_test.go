package cli

import (
	"archive/tar"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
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
func stockStore(t *testing.T, v artifact.Versions, arch string) {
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
		key := artifact.Key{Source: "upstream", Component: c, Version: v.Get(c), Arch: arch}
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
			stockStore(t, v, runtime.GOARCH)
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

// The store has the hosts' binaries, and none for this machine.
func TestEmergencyBinariesAreOptional(t *testing.T) {
	other := map[bool]string{true: "arm64", false: "amd64"}[runtime.GOARCH == "amd64"]
	t.Chdir(t.TempDir())
	t.Setenv("PATH", "")
	testenv.WriteFile(t, "cluster.yaml", strings.ReplaceAll(offlineCluster, runtime.GOARCH, other)+
		"  kubernetes: {version: v1.36.3, flavour: kubeadm}\n  imageRepository: registry.example\n", 0o600)
	v, err := artifact.Resolve("v1.36.3", nil)
	testenv.Check(t, err)
	stockStore(t, v, other)
	const warning = "warning: undo, history and drill restore will not work offline on " + runtime.GOARCH
	for args, warns := range map[string]bool{"build": true, "build --arch " + other: false, "bundle": false} {
		var out bytes.Buffer
		if code := Main(strings.Fields("artifacts "+args), nil, &out, &out); code != 0 || strings.Contains(out.String(), warning) != warns {
			t.Errorf("%s exits with %d: %s", args, code, &out)
		}
	}

	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	cmd := artifactsBuild()
	cmd.SetArgs([]string{})
	if err := cmd.ExecuteContext(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("interrupted: %v", err)
	}

	var out bytes.Buffer
	bundle := tar.NewWriter(&out)
	testenv.Check(t, errors.Join(bundle.WriteHeader(&tar.Header{Name: "store/sha256/" + strings.Repeat("0", 64) + "/etcd"}), bundle.Close()))
	testenv.WriteFile(t, artifact.BundleName(v, runtime.GOARCH), out.String(), 0o600)
	out.Reset()
	if code := Main([]string{"artifacts", "build"}, nil, &out, &out); code == 0 || !strings.Contains(out.String(), "etcd is corrupt") {
		t.Errorf("a checksum mismatch exits with %d: %s", code, &out)
	}
}

func TestPluginImagesAreAnnounced(t *testing.T) {
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	file, _, err := spec.Parse("cluster.yaml", []byte(offlineCluster+"  kubernetes: {version: v1.36.3}\n"))
	testenv.Check(t, err)
	v, err := goal.VersionsOf(file)
	testenv.Check(t, err)
	var out bytes.Buffer
	cmd := &cobra.Command{}
	cmd.SetErr(&out)
	s := &session{file: file, target: &target{}, arts: goal.Artifacts{Versions: v, PluginImages: []string{"registry.example/cni:v1"}}}
	s.announceFetch(cmd)
	testenv.Contains(t, out.String(), "registry.example/cni:v1")
}

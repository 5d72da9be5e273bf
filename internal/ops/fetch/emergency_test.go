package fetch

import (
	"encoding/json"
	"fmt"
	"testing"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/util/testenv"
)

// The store has nothing but etcdutl, and there is no other source.
func TestAnEmergencyNeedsNothingOfKubernetes(t *testing.T) {
	cache, sum := t.TempDir(), host.Sum([]byte("x"))
	t.Setenv("XDG_CACHE_HOME", cache)
	t.Setenv("PATH", "")
	key := artifact.Key{Source: "upstream", Component: "etcd", Version: release.FallbackEtcdutl, Arch: spec.AMD64}
	entry := artifact.Entry{Key: key, Files: map[string]artifact.Record{"etcdutl": {SHA256: sum, Size: 1}}}
	testenv.CreateFile(t, cache+"/quorate/index/etcd.json", testenv.Must(json.Marshal(entry)), 0o600)
	testenv.CreateFile(t, cache+"/quorate/store/sha256/"+sum+"/etcdutl", "x", 0o755)

	f := Fetcher{File: &spec.Cluster{}, ForRestore: true,
		Progress: func(artifact.Versions, int) (func(artifact.Event), func()) { return nil, func() {} }}
	s := &f.File.Spec
	s.Kubernetes.Version, s.Kubernetes.Flavour, s.Network.CNI = "v1.14.10", "kubeadm", spec.CNINone
	s.Hosts = []spec.Host{{Name: "cp1", Roles: []string{spec.RoleControlPlane}}}
	s.Artifacts.BaseURLs = map[string]string{"dl.k8s.io": "https://" + testenv.FreeAddress(t).String()}
	names := testenv.Must(f.Names(t.Context(), nil, nil))

	a, err := f.EtcdTools(t.Context(), names)
	if err != nil || a.AMD64.Binary("etcdutl").SHA256 != sum || names.AMD64.Binary("etcdutl").SHA256 != "" {
		t.Errorf("a restore gets %v, %v", a.AMD64.Binaries, err)
	}
	_, err = f.ForPlan(t.Context(), names, plan.Plan{Stages: []plan.Stage{{Steps: []plan.Step{timerStep{}}}}})
	testenv.Check(t, err)
	f.ForRestore = false
	_, err = f.EtcdTools(t.Context(), names)
	testenv.Contains(t, fmt.Sprint(err), "etcd 3.3.10 is not in the store")
}

type timerStep struct{ plan.Step }

func (timerStep) About() plan.About { return plan.About{Kind: "keep"} }

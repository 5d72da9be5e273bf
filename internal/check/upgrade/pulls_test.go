package upgrade

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestPulls(t *testing.T) {
	mirror := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodHead || r.URL.Path != "/v2/kubesphere/kube-proxy/manifests/v1.34.3" {
			http.NotFound(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/vnd.oci.image.manifest.v1+json")
		w.Header().Set("Content-Length", "2")
		w.Header().Set("Docker-Content-Digest", "sha256:"+strings.Repeat("a", 64))
	}))
	defer mirror.Close()
	g := &goal.Goal{File: &spec.Cluster{}, Layout: layout.Kubeadm(), Hosts: map[model.HostID]*goal.Host{}}
	ob := &observe.Observation{Goal: g, Have: model.New("t")}
	g.File.Spec.Adopted = &spec.Adopted{ImageRepository: "kubesphere"}
	fakes := map[model.HostID]*hosttest.Fake{} // they can connect only to the mirror
	for _, id := range []model.HostID{"cp1", "w1", "w2", "w3", "w4"} {
		g.Hosts[id], fakes[id] = &goal.Host{Node: topology.Node{ControlPlane: id == "cp1"}}, hosttest.New(string(id))
		ob.Have.Put(id, model.Host{Roles: model.Worker, Reached: model.Is(id != "w4")})
		fakes[id].DialTo("tcp", "mirror.test:5000", "tcp", mirror.Listener.Addr().String())
	}
	const table = "[plugins.cri.registry.mirrors.\"docker.io\"]\n  endpoint = [\"http://mirror.test:5000\"]\n"
	fakes["cp1"].Put("/etc/containerd/config.toml", table)
	fakes["w1"].Put("/etc/containerd/config.toml", "imports = ['more.toml']\n")
	fakes["w1"].Put("/etc/containerd/more.toml", "[plugins.cri.registry]\nmirrors.'docker.io' = {endpoint = [\n'http://mirror.test:5000']}\n")
	fakes["w2"].Put("/etc/containerd/certs.d/docker.io/hosts.toml", "[host.\"http://mirror.test:5000\"]\n")
	text := finding.Text(pulls(t.Context(), ob, "v1.34.3", func(id model.HostID) host.Host { return fakes[id] }))
	testenv.Contains(t, text, "note: w1, w2 can fetch the images of Kubernetes v1.34.3",
		"warning: cp1 could not fetch docker.io/kubesphere/kube-apiserver:v1.34.3 (mirror.test:5000 does not have it)",
		"warning: w3 could not fetch docker.io/kubesphere/kube-proxy:v1.34.3 (registry-1.docker.io is unreachable)")
}

func TestRegistryWithoutDigestHeader(t *testing.T) {
	mirror := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/vnd.oci.image.manifest.v1+json")
		fmt.Fprint(w, "{}")
	}))
	defer mirror.Close()
	node := hosttest.New("w1")
	node.DialTo("tcp", "mirror.test:443", "tcp", mirror.Listener.Addr().String())
	testenv.Check(t, resolve(t.Context(), node, "/none", "mirror.test/kube-proxy:v1.34.3"))
}

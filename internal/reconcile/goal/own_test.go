package goal

import (
	"path"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/render/component"
)

// With a private registry, all images get the names that kubeadm would give them there, and none is uploaded.
func TestImageRepository(t *testing.T) {
	text := strings.Replace(strings.Replace(clusterFile, "v1.36.3}", "v1.36.3, flavour: kubeadm}", 1), "  hosts:",
		"  imageRepository: registry.example.com/k8s\n  hosts:", 1)
	g := build(t, text, nil)
	images := g.Hosts["cp1"].Images
	if len(images) != 7 || slices.ContainsFunc(images, func(s string) bool {
		return strings.Count(s, "/") != 2 || !strings.HasPrefix(s, "registry.example.com/k8s/")
	}) {
		t.Errorf("the images are %v", images)
	}
	shared, err := component.KubeadmShared(g.Base)
	if err != nil || !strings.Contains(string(shared), "imageRepository: registry.example.com/k8s\n") {
		t.Errorf("%v\n%s", err, shared)
	}
	if n := Needed(g.File, spec.AMD64); n.Set != "" || len(n.Images) > 0 || len(n.Binaries) == 0 {
		t.Errorf("brought is %+v", n)
	}
}

// The symlinks for operators go to a directory that is writable on the host.
func TestReadOnlyUsr(t *testing.T) {
	text := strings.Replace(clusterFile, "v1.36.3}", "v1.36.3, flavour: kubeadm}", 1)
	g := build(t, text, map[model.HostID]HostTraits{"w1": {ReadOnlyUsr: true}})
	_, usual := g.Hosts["cp1"].Binaries["/usr/local/bin/crictl"]
	_, opt := g.Hosts["w1"].Binaries["/opt/bin/crictl"]
	_, both := g.Hosts["w1"].Binaries["/usr/local/bin/crictl"]
	if !usual || !opt || both {
		t.Errorf("in /usr/local/bin %v, in /opt/bin %v, in both %v", usual, opt, both)
	}
}

// A host with CRI-O gets no runtime binaries, and gets a package that can import images.
func TestCRIO(t *testing.T) {
	for registry, lacks := range map[string]bool{"": false, "  imageRepository: registry.example.com/k8s\n": true} {
		text := strings.Replace(clusterFile, "roles: [worker]", `roles: [worker], criSocket: "unix:///var/run/crio/crio.sock"`, 1)
		g := build(t, strings.Replace(text, "  hosts:\n", registry+"  hosts:\n", 1), nil)
		w1 := g.Hosts["w1"]
		for _, p := range []string{"containerd", "runc", "ctr"} {
			if _, brought := w1.Binaries[g.Layout.Binary(p)]; brought {
				t.Errorf("%s is brought to a host with a CRI-O", p)
			}
		}
		if got := !slices.ContainsFunc(g.NeedsOf("w1"), func(n Need) bool { return n.Command == "skopeo" }); got != lacks {
			t.Errorf("with %q the host needs no skopeo: %v", registry, got)
		}
		for _, f := range w1.System.Files {
			names := f.Path == g.Layout.Own.Crictl || f.Path == g.Layout.Own.Runtime
			if names && !strings.Contains(string(f.Content), "unix:///run/crio/crio.sock\n") {
				t.Errorf("%s: %s", f.Path, f.Content)
			}
		}
	}
}

// A host needs the packages for its services, such as nginx where that is the load balancer.
func TestNeeds(t *testing.T) {
	commands := func(file string, id model.HostID) (out []string) {
		for _, n := range build(t, file, nil).NeedsOf(id) {
			out = append(out, path.Base(n.Command))
		}
		return out
	}
	usual := []string{"curl", "ip", "ss", "nft", "iptables", "modprobe"}
	for kind, more := range map[string][]string{"builtin": nil, "external": nil, "nginx": {"nginx", "ngx_stream_module.so"}} {
		text := strings.Replace(clusterFile, "kind: nginx", "kind: "+kind, 1)
		for _, id := range []model.HostID{"cp1", "w1"} {
			if got := commands(text, id); !slices.Equal(got, append(slices.Clone(usual), more...)) {
				t.Errorf("%s, %s: %v", kind, id, got)
			}
		}
	}
}

// No host gets a binary that its roles do not need.
func TestBinariesOfRoles(t *testing.T) {
	external := strings.NewReplacer("  hosts:\n", "  etcd: {topology: external}\n  hosts:\n"+
		"    - {name: e1, address: 192.0.2.31, roles: [etcd]}\n")
	node := "bridge containerd containerd-shim-runc-v2 crictl ctr host-local kube-proxy kubelet loopback portmap runc"
	for id, want := range map[model.HostID]string{
		"w1":  node,
		"cp1": node + " kube-apiserver kube-controller-manager kube-scheduler kubectl",
		"e1":  "etcd etcdctl etcdutl",
	} {
		var got []string
		for at := range build(t, external.Replace(clusterFile), nil).Hosts[id].Binaries {
			got = append(got, path.Base(at))
		}
		if model.SetOf(got...) != model.SetOf(strings.Fields(want)...) {
			t.Errorf("%s has %v", id, got)
		}
	}
}

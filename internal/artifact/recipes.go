package artifact

import (
	_ "embed"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/lists"
)

//go:embed pause/main.go
var pauseSource string

//go:embed testimage/main.go
var testSource string

// recipeFormat is part of every build key. Increment it when the same recipe would yield different output.
const recipeFormat = 1

// recipe describes how to build a component from Go modules. It is plain data, so that its digest identifies the whole build procedure.
type recipe struct {
	component string
	modules   []string // all required at the component's version
	targets   []target
	tags      string
	stamps    []string // -X settings; see stamp for their placeholders
	cgo       bool     // statically linked C, which needs gcc and libseccomp
	source    string   // main.go, for a binary whose main package quorate provides
}

// target is one binary of a recipe.
type target struct {
	name string
	pkg  string
	tags string // besides those of the recipe
}

// recipes are the components that can be built. Tags and stamps match each project's release build, as far as that is possible from a
// module.
var recipes = []recipe{
	{
		component: "kubernetes",
		modules:   []string{"k8s.io/kubernetes"},
		targets: under("k8s.io/kubernetes/cmd/", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet", "kube-proxy",
			"kubectl", "kubeadm"),
		tags:   "selinux notest grpcnotrace",
		stamps: append(kubeStamps("k8s.io/component-base/version"), kubeStamps("k8s.io/client-go/pkg/version")...),
	},
	{
		component: "etcd",
		modules:   []string{"go.etcd.io/etcd/server/v3", "go.etcd.io/etcd/etcdctl/v3", "go.etcd.io/etcd/etcdutl/v3"},
		targets: []target{
			{name: "etcd", pkg: "go.etcd.io/etcd/server/v3"},
			{name: "etcdctl", pkg: "go.etcd.io/etcd/etcdctl/v3"},
			{name: "etcdutl", pkg: "go.etcd.io/etcd/etcdutl/v3"},
		},
		stamps: []string{"go.etcd.io/etcd/api/v3/version.GitSHA=SUM"},
	},
	{
		component: "containerd",
		modules:   []string{"github.com/containerd/containerd/v2"},
		targets: []target{
			{name: "containerd", pkg: "github.com/containerd/containerd/v2/cmd/containerd"},
			{name: "containerd-shim-runc-v2", pkg: "github.com/containerd/containerd/v2/cmd/containerd-shim-runc-v2", tags: "no_grpc"},
			{name: "ctr", pkg: "github.com/containerd/containerd/v2/cmd/ctr"},
		},
		tags: "no_btrfs no_zfs no_devmapper no_aufs urfave_cli_no_docs osusergo netgo static_build",
		stamps: []string{"github.com/containerd/containerd/v2/version.Version=vVERSION",
			"github.com/containerd/containerd/v2/version.Revision=SUM"},
	},
	{
		component: "runc",
		modules:   []string{"github.com/opencontainers/runc"},
		targets:   []target{{name: "runc", pkg: "github.com/opencontainers/runc"}},
		tags:      "seccomp urfave_cli_no_docs netgo osusergo",
		stamps:    []string{"main.gitCommit=SUM"},
		cgo:       true,
	},
	{
		component: "cni",
		modules:   []string{"github.com/containernetworking/plugins"},
		targets: slices.Concat(
			under("github.com/containernetworking/plugins/plugins/main/", "bridge", "loopback", "ptp"),
			under("github.com/containernetworking/plugins/plugins/ipam/", "host-local"),
			under("github.com/containernetworking/plugins/plugins/meta/", "portmap", "firewall")),
		stamps: []string{"github.com/containernetworking/plugins/pkg/utils/buildversion.BuildVersion=vVERSION"},
	},
	{
		component: "crictl",
		modules:   []string{"sigs.k8s.io/cri-tools"},
		targets:   under("sigs.k8s.io/cri-tools/cmd/", "crictl"),
		stamps:    []string{"sigs.k8s.io/cri-tools/pkg/version.Version=vVERSION"},
	},
	{
		component: "coredns",
		modules:   []string{"github.com/coredns/coredns"},
		targets:   []target{{name: "coredns", pkg: "github.com/coredns/coredns"}},
		tags:      "grpcnotrace",
		stamps:    []string{"github.com/coredns/coredns/coremain.GitCommit=SUM"},
	},
	{
		component: "metrics-server",
		modules:   []string{"sigs.k8s.io/metrics-server"},
		targets:   under("sigs.k8s.io/metrics-server/cmd/", "metrics-server"),
		stamps: []string{
			"k8s.io/client-go/pkg/version.gitVersion=vVERSION",
			"k8s.io/client-go/pkg/version.gitCommit=SUM",
			"k8s.io/client-go/pkg/version.buildDate=TIME",
		},
	},
	{component: "pause", targets: []target{{name: "pause", pkg: "."}}, source: pauseSource},
	{component: "testimage", targets: []target{{name: "quorate-test", pkg: "."}}, source: testSource},
}

// kubeStamps returns the settings of Kubernetes' hack/lib/version.sh for one of the two packages that report a version.
func kubeStamps(pkg string) []string {
	return []string{
		pkg + ".gitVersion=vVERSION", pkg + ".gitMajor=MAJOR", pkg + ".gitMinor=MINOR",
		pkg + ".gitTreeState=clean", pkg + ".gitCommit=SUM", pkg + ".buildDate=TIME",
	}
}

// under makes targets whose package is prefix + name.
func under(prefix string, names ...string) []target {
	return lists.Map(names, func(n string) target { return target{name: n, pkg: prefix + n} })
}

// labDNS is the version suffix of a reduced CoreDNS for labs. It has only the plugins that quorate's Corefile uses, and so a third of the
// packages.
const labDNS = "-lab"

const labDNSSource = `package main

import (
	"github.com/coredns/coredns/coremain"
	_ "github.com/coredns/coredns/plugin/cache"
	_ "github.com/coredns/coredns/plugin/errors"
	_ "github.com/coredns/coredns/plugin/forward"
	_ "github.com/coredns/coredns/plugin/health"
	_ "github.com/coredns/coredns/plugin/kubernetes"
	_ "github.com/coredns/coredns/plugin/loadbalance"
	_ "github.com/coredns/coredns/plugin/log"
	_ "github.com/coredns/coredns/plugin/loop"
	_ "github.com/coredns/coredns/plugin/metrics"
	_ "github.com/coredns/coredns/plugin/ready"
	_ "github.com/coredns/coredns/plugin/reload"
)

func main() { coremain.Run() }
`

// recipeFor returns the recipe for a component in these versions.
func recipeFor(component string, v Versions) (recipe, error) {
	r, err := recipeOf(component)
	if err == nil && strings.HasSuffix(r.versionOf(v), labDNS) {
		r.targets, r.source = []target{{name: component, pkg: "."}}, labDNSSource
	}
	return r, err
}

func recipeOf(component string) (recipe, error) {
	if r, found := lists.Find(recipes, func(r recipe) bool { return r.component == component }); found {
		return r, nil
	}
	return recipe{}, fmt.Errorf("no recipe to build %s", component)
}

// programs returns the names of the recipe's binaries.
func (r recipe) programs() []string {
	return lists.Map(r.targets, func(t target) string { return t.name })
}

// versionOf returns the recipe's version without "v". The test image is always version 1.
func (r recipe) versionOf(v Versions) string {
	if r.component == "testimage" {
		return "1"
	}
	return strings.TrimPrefix(v.Get(r.component), "v")
}

// key returns the index key for a build of r.
func (r recipe) key(v Versions, arch, toolchain string) Key {
	return Key{Source: "modules", Component: r.component, Version: r.versionOf(v), Arch: arch, Toolchain: toolchain,
		Recipe: host.Sum(fmt.Appendf(nil, "%d %+v", recipeFormat, r))}
}

func (r recipe) pick(names []string) []target {
	return lists.Where(r.targets, func(t target) bool { return slices.Contains(names, t.name) })
}

// stamp returns -X flags with these placeholders filled in: VERSION, MAJOR, MINOR, TIME (of the release) and SUM (the module's checksum,
// which identifies the source better than a commit would).
func stamp(settings []string, version, sum, time string) []string {
	major, rest, _ := strings.Cut(version, ".")
	minor, _, _ := strings.Cut(rest, ".")
	words := strings.NewReplacer("VERSION", version, "MAJOR", major, "MINOR", minor, "SUM", sum, "TIME", time)
	var out []string
	for _, s := range settings {
		name, value, _ := strings.Cut(s, "=")
		out = append(out, "-X "+name+"="+words.Replace(value))
	}
	return out
}

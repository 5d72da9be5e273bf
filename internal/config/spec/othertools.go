package spec

import (
	"regexp"
	"strings"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/internal/util/yamlnode"
)

// The advice for a user who passed another tool's file.
const (
	runInit  = "create a cluster file with: quorate init"
	takeOver = "for an existing cluster, run: quorate adopt --host root@CONTROL-PLANE; for a new one: quorate init"
)

// otherTool is a tool whose files users may pass to quorate by mistake.
type otherTool struct {
	name, next string
	version    string   // part of its apiVersion
	keys       []string // or top-level keys that together identify its files
}

// otherTools suggests adoption for every tool that is built on kubeadm.
var otherTools = []otherTool{
	{name: "k0sctl", next: runInit, version: "k0sctl.k0sproject.io/"},
	{name: "k0s", next: runInit, version: "k0s.k0sproject.io/"},
	{name: "KubeKey", next: takeOver, version: "kubekey.kubesphere.io/"},
	{name: "KubeOne", next: takeOver, version: "kubeone."},
	{name: "kubeadm", next: takeOver, version: "kubeadm.k8s.io/"},
	{name: "Cluster API", next: takeOver, version: "cluster.x-k8s.io/"},
	{name: "kops", next: runInit, version: "kops.k8s.io/"},
	{name: "kind", next: runInit, version: "kind.x-k8s.io/"},
	{name: "k3d", next: runInit, version: "k3d.io/"},
	{name: "eksctl", next: runInit, version: "eksctl.io/"},
	{name: "Rancher", next: runInit, version: "cattle.io/"},
	{name: "the kubelet", next: takeOver, version: "kubelet.config.k8s.io/"},
	{name: "Talos", next: runInit, keys: []string{"machine", "cluster"}},
	{name: "Talos", next: runInit, keys: []string{"machine", "version"}},
	{name: "RKE", next: runInit, keys: []string{"nodes", "services"}},
	{name: "RKE", next: runInit, keys: []string{"nodes", "cluster_name"}},
	{name: "RKE", next: runInit, keys: []string{"nodes", "kubernetes_version"}},
	{name: "K3s or RKE2", next: runInit, keys: []string{"tls-san"}},
	{name: "K3s or RKE2", next: runInit, keys: []string{"write-kubeconfig-mode"}},
	{name: "K3s or RKE2", next: runInit, keys: []string{"server", "token"}},
	{name: "K3s or RKE2", next: runInit, keys: []string{"cluster-init"}},
	{name: "Kubespray or another Ansible-based tool", next: takeOver, keys: []string{"all"}},
	{name: "Kubespray", next: takeOver, keys: []string{"kube_control_plane"}},
	{name: "Docker Compose", next: runInit, keys: []string{"services"}},
}

// inventory matches the first significant line of an Ansible inventory.
var inventory = regexp.MustCompile(`^(?:\s*(?:[#;].*)?\n)*\s*(?:\[[A-Za-z0-9_-]+(?::\w+)?\]\s*\n|[A-Za-z0-9_.-]+\s+(?:ansible_\w+|ip)=)`)

// ofAnotherTool reports whether a file belongs to another tool, and returns an issue that says what to do.
func ofAnotherTool(text []byte, documents []*yaml.Node) (Issue, bool) {
	is := func(whose, next string) (Issue, bool) {
		return Issue{Line: 1, Problem: "this is " + whose + ", not a quorate cluster file", Next: next}, true
	}
	if inventory.Match(text) {
		return is("an Ansible inventory, such as Kubespray uses", takeOver)
	}
	if len(documents) == 0 {
		return Issue{}, false
	}
	top := documents[0]
	if top.Kind == yaml.SequenceNode && len(top.Content) > 0 {
		if first := top.Content[0]; yamlnode.Value(first, "hostname") != nil && yamlnode.Value(first, "ip") != nil {
			return is("a k3sup plan", runInit)
		}
		return Issue{}, false
	}
	version, kind := textOf(top, "apiVersion"), textOf(top, "kind")
	for _, t := range otherTools {
		if t.has(top, version) {
			return is("a file for "+t.name, t.next)
		}
	}
	switch {
	case kind == "Config" && version == "v1":
		return is("a kubeconfig", takeOver)
	case kind != "" && !strings.EqualFold(kind, Kind) && version != "" && !strings.HasPrefix(version, "quorate"):
		return is("a Kubernetes object of kind "+shown(kind), runInit)
	}
	return Issue{}, false
}

// has reports whether a file belongs to the tool.
func (t otherTool) has(top *yaml.Node, version string) bool {
	if t.version != "" {
		return strings.Contains(version, t.version)
	}
	for _, key := range t.keys {
		if version != "" || yamlnode.Value(top, key) == nil {
			return false
		}
	}
	return true
}

// textOf returns the scalar value of a key, or "".
func textOf(n *yaml.Node, key string) string {
	if v := yamlnode.Value(n, key); v != nil {
		return v.Value
	}
	return ""
}

package kubeadm

import (
	"path"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/util/yamlnode"
)

// SetVersions sets the Kubernetes version and, unless etcdTag is "", the image tag of a stacked etcd. It removes the feature gates and
// flags that kubeadm has dropped, and converts the document to an API version that the next versions of kubeadm read.
func (d *Document) SetVersions(kubernetes, etcdTag string) {
	*at(d.in(), "kubernetesVersion", yaml.ScalarNode) = *scalar(kubernetes)
	if etcdTag != "" && d.find("etcd", "external") == nil {
		*at(d.in(parts["etcd"]...), "imageTag", yaml.ScalarNode) = *scalar(etcdTag)
	}
	for name, dropped := range release.DroppedKubeadmGates {
		if dropped.In(kubernetes) {
			d.remove(name, "featureGates")
		}
	}
	d.removeMigratedFlags(kubernetes)
	version := at(d.in(), "apiVersion", yaml.ScalarNode)
	if path.Base(version.Value) == "v1beta2" && release.StoredV1beta3.In(kubernetes) {
		*version = *scalar(mapsVersion)
		d.remove("useHyperKubeImage")
		d.remove("type", "dns")
	}
	if version.Value != mapsVersion || !release.StoredV1beta4.In(kubernetes) {
		return
	}
	*version = *scalar(APIVersion)
	d.remove("timeoutForControlPlane", "apiServer")
	for _, of := range parts {
		args := d.find(append(slices.Clone(of), "extraArgs")...)
		if args == nil {
			continue
		}
		list := yaml.Node{Kind: yaml.SequenceNode}
		for pair := range slices.Chunk(args.Content, 2) {
			list.Content = append(list.Content, argument(pair[0].Value, pair[1].Value))
		}
		*args = list
	}
}

// removeMigratedFlags removes the extraArgs that only repeat a flag which kubeadm used to write.
func (d *Document) removeMigratedFlags(kubernetes string) {
	for component, of := range parts {
		args := d.find(append(slices.Clone(of), "extraArgs")...)
		if args == nil {
			continue
		}
		for _, m := range release.Migrations(component, kubernetes) {
			if value := yamlnode.Value(args, m.Flag); value != nil && m.Covers(value.Value) {
				args.Content = withoutKey(args.Content, m.Flag)
			}
		}
	}
}

// MoveRegistry replaces one of kubeadm's default registries with the other. It leaves any other repository alone.
func (d *Document) MoveRegistry(to string) {
	const key = "imageRepository"
	own := yamlnode.Value(d.in(), key)
	if own == nil || !release.IsDefaultRegistry(own.Value) || !release.IsDefaultRegistry(to) {
		return
	}
	from := own.Value
	for _, object := range []*yaml.Node{d.in(), d.find("dns"), d.find(parts["etcd"]...)} {
		if object == nil {
			continue
		}
		if n := yamlnode.Value(object, key); n != nil && (n.Value == from || n.Value == from+"/coredns") {
			n.Value = to + strings.TrimPrefix(n.Value, from)
		}
	}
}

// remove deletes a key from the mapping at a path, if both exist.
func (d *Document) remove(key string, path ...string) {
	if object := d.find(path...); object != nil {
		object.Content = withoutKey(object.Content, key)
	}
}

// find returns the mapping at a path, or nil if there is none.
func (d *Document) find(path ...string) *yaml.Node {
	n := d.in()
	for _, key := range path {
		var next *yaml.Node
		for pair := range slices.Chunk(n.Content, 2) {
			if pair[0].Value == key && pair[1].Kind == yaml.MappingNode {
				next = pair[1]
			}
		}
		if n = next; n == nil {
			break
		}
	}
	return n
}

// argument returns a flag in the form of v1beta4.
func argument(name, value string) *yaml.Node {
	return &yaml.Node{Kind: yaml.MappingNode, Content: []*yaml.Node{scalar("name"), scalar(name), scalar("value"), quoted(value)}}
}

// For returns c with the API version that the kubeadm of a Kubernetes version reads. For the oldest, see PatchFlags.
func (c InitConfiguration) For(kubernetes string) InitConfiguration {
	if release.Minor(kubernetes) < 31 {
		c.APIVersion = mapsVersion
	}
	if !release.KubeadmPatchesField.In(kubernetes) {
		c.APIVersion, c.Patches = "kubeadm.k8s.io/v1beta2", nil
	}
	return c
}

// MoveDNSTag changes the image tag of CoreDNS, if the document sets one.
func (d *Document) MoveDNSTag(tag string) {
	if dns := d.find("dns"); dns != nil && slices.ContainsFunc(dns.Content, func(n *yaml.Node) bool { return n.Value == "imageTag" }) {
		*at(dns, "imageTag", yaml.ScalarNode) = *scalar(tag)
	}
}

package kubeadm

import (
	"slices"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/internal/config/release"
)

// droppedGates gives the first minor version whose kubeadm has no use for each of its own feature gates. It refuses unknown ones.
var droppedGates = map[string]int{"UpgradeAddonsBeforeControlPlane": 31, "EtcdLearnerMode": 33, "WaitForAllControlPlaneComponents": 35,
	"ControlPlaneKubeletLocalMode": 36, "NodeLocalCRISocket": 37}

// SetVersions sets the Kubernetes version and, unless etcdTag is "", the image tag of a stacked etcd. From 1.32 on, it also converts a
// v1beta3 document, which kubeadm 1.37 no longer reads, to v1beta4. It does not do so for 1.31, because a rollback from there needs a
// kubeadm that reads only v1beta3. It removes the feature gates that kubeadm has dropped.
func (d *Document) SetVersions(kubernetes, etcdTag string) {
	*at(d.in(), "kubernetesVersion", yaml.ScalarNode) = *scalar(kubernetes)
	if etcdTag != "" && d.find("etcd", "external") == nil {
		*at(d.in(parts["etcd"]...), "imageTag", yaml.ScalarNode) = *scalar(etcdTag)
	}
	for name, minor := range droppedGates {
		if gates := d.find("featureGates"); gates != nil && release.Minor(kubernetes) >= minor {
			gates.Content = withoutKey(gates.Content, name)
		}
	}
	version := at(d.in(), "apiVersion", yaml.ScalarNode)
	if version.Value != mapsVersion || release.Minor(kubernetes) < 32 {
		return
	}
	*version = *scalar(APIVersion)
	if api := d.find("apiServer"); api != nil {
		api.Content = withoutKey(api.Content, "timeoutForControlPlane")
	}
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

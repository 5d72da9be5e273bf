package kubeadm

import (
	"fmt"
	"slices"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/yamlnode"
)

// Document is a cluster's stored ClusterConfiguration. Editing it preserves the other fields, their order and comments.
type Document struct{ root yaml.Node }

// Parse parses a ClusterConfiguration for editing.
func Parse(text []byte) (*Document, error) {
	d := &Document{}
	if err := yaml.Unmarshal(text, &d.root); err != nil {
		return nil, fmt.Errorf("read kubeadm's ClusterConfiguration: %w", err)
	}
	if d.root.Kind != yaml.DocumentNode || d.root.Content[0].Kind != yaml.MappingNode {
		return nil, fmt.Errorf("kubeadm's ClusterConfiguration is not an object")
	}
	return d, nil
}

// Text returns the edited document as YAML.
func (d *Document) Text() ([]byte, error) { return yamlnode.Marshal(&d.root) }

// at returns the value of a key in a mapping, and creates it if it is missing.
func at(object *yaml.Node, key string, kind yaml.Kind) *yaml.Node {
	if v := yamlnode.Value(object, key); v != nil {
		if v.Kind == yaml.ScalarNode && v.ShortTag() == "!!null" {
			*v = yaml.Node{Kind: kind}
		}
		return v
	}
	object.Style = 0
	object.Content = append(object.Content, scalar(key), &yaml.Node{Kind: kind})
	return object.Content[len(object.Content)-1]
}

func scalar(value string) *yaml.Node {
	n := &yaml.Node{}
	n.SetString(value)
	return n
}

// quoted returns a double-quoted scalar, so that no YAML parser reads it as another type. Some read y as a boolean.
func quoted(value string) *yaml.Node {
	n := scalar(value)
	n.Style = yaml.DoubleQuotedStyle
	return n
}

func (d *Document) in(path ...string) *yaml.Node {
	n := d.root.Content[0]
	for _, key := range path {
		n = at(n, key, yaml.MappingNode)
	}
	return n
}

// SetEndpoint sets controlPlaneEndpoint.
func (d *Document) SetEndpoint(endpoint string) {
	*at(d.root.Content[0], "controlPlaneEndpoint", yaml.ScalarNode) = *scalar(endpoint)
}

// EtcdEndpoints returns the client URLs of an external etcd.
func (d *Document) EtcdEndpoints() []string {
	return lists.Map(at(d.in("etcd", "external"), "endpoints", yaml.SequenceNode).Content, func(n *yaml.Node) string { return n.Value })
}

// SetEtcdEndpoints sets the client URLs of an external etcd.
func (d *Document) SetEtcdEndpoints(urls []string) {
	*at(d.in("etcd", "external"), "endpoints", yaml.SequenceNode) = yaml.Node{Kind: yaml.SequenceNode, Content: lists.Map(urls, scalar)}
}

// SetEtcdDataDir sets the data directory of a local etcd.
func (d *Document) SetEtcdDataDir(dir string) {
	*at(d.in("etcd", "local"), "dataDir", yaml.ScalarNode) = *scalar(dir)
}

// AddSANs adds names and addresses for the API servers' certificates.
func (d *Document) AddSANs(sans ...string) {
	list := at(d.in("apiServer"), "certSANs", yaml.SequenceNode)
	for _, san := range sans {
		if !slices.ContainsFunc(list.Content, func(n *yaml.Node) bool { return n.Value == san }) {
			list.Style = 0
			list.Content = append(list.Content, quoted(san))
		}
	}
}

// ReplaceSANs passes the names and addresses for the API servers' certificates through a function.
func (d *Document) ReplaceSANs(with func(string) string) {
	for _, n := range at(d.in("apiServer"), "certSANs", yaml.SequenceNode).Content {
		n.Value = with(n.Value)
	}
}

// parts maps each component to the path of its settings in the configuration.
var parts = map[string][]string{"etcd": {"etcd", "local"}, "kube-apiserver": {"apiServer"},
	"kube-controller-manager": {"controllerManager"}, "kube-scheduler": {"scheduler"}}

// mapsVersion is the last API version whose extraArgs are a map. v1beta4 and v1 have lists of names and values.
const mapsVersion = "kubeadm.k8s.io/v1beta3"

// SetFlag sets a component's flag, in the form that the document's API version requires. The flag is repeated for each value. With no
// values, it is removed.
func (d *Document) SetFlag(component, name string, values ...string) error {
	of, is := parts[component]
	if !is {
		return fmt.Errorf("kubeadm's ClusterConfiguration has no flags for %s", component)
	}
	version := at(d.root.Content[0], "apiVersion", yaml.ScalarNode).Value
	if slices.Contains([]string{"kubeadm.k8s.io/v1beta1", "kubeadm.k8s.io/v1beta2", mapsVersion}, version) {
		args := at(d.in(of...), "extraArgs", yaml.MappingNode)
		if len(values) > 1 {
			return fmt.Errorf("kubeadm's ClusterConfiguration is %s, which cannot repeat --%s: convert it to a newer version with `kubeadm "+
				"config migrate`", version, name)
		}
		args.Content = withoutKey(args.Content, name)
		for _, value := range values {
			args.Style = 0
			args.Content = append(args.Content, scalar(name), quoted(value))
		}
		return nil
	}
	list := at(d.in(of...), "extraArgs", yaml.SequenceNode)
	list.Content = slices.DeleteFunc(list.Content, func(n *yaml.Node) bool {
		return n.Kind == yaml.MappingNode && at(n, "name", yaml.ScalarNode).Value == name
	})
	for _, value := range values {
		list.Style = 0
		list.Content = append(list.Content, argument(name, value))
	}
	return nil
}

// withoutKey removes a key and its value from the content of a mapping.
func withoutKey(content []*yaml.Node, key string) []*yaml.Node {
	for i := 0; i+1 < len(content); i += 2 {
		if content[i].Value == key {
			return slices.Delete(content, i, i+2)
		}
	}
	return content
}

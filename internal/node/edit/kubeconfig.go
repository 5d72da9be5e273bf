package edit

import (
	"fmt"
	"net/url"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/internal/util/yamlnode"
)

// Field is a setting in a kubeconfig.
type Field int

// The fields refer to the current context.
const (
	Server Field = iota
	TLSServerName
	CAData
	CAFile
	ClientCertData
	ClientCertFile
	ClientKeyData
	ClientKeyFile
)

var fields = map[Field]struct{ in, key string }{
	Server: {"cluster", "server"}, TLSServerName: {"cluster", "tls-server-name"},
	CAData: {"cluster", "certificate-authority-data"}, CAFile: {"cluster", "certificate-authority"},
	ClientCertData: {"user", "client-certificate-data"}, ClientCertFile: {"user", "client-certificate"},
	ClientKeyData: {"user", "client-key-data"}, ClientKeyFile: {"user", "client-key"},
}

func (f Field) String() string { return fields[f].key }

// Kubeconfig is an existing kubeconfig.
type Kubeconfig struct {
	doc document
	// in holds the paths to the cluster and user of the current context.
	in map[string][]string
}

// ReadKubeconfig reads a kubeconfig.
func ReadKubeconfig(text string) (Kubeconfig, error) {
	d, err := readDocument(text)
	if err != nil {
		return Kubeconfig{}, err
	}
	if kind := d.find("kind"); kind != nil && kind.Value != "Config" {
		return Kubeconfig{}, fmt.Errorf("it is not a kubeconfig: its kind is not Config")
	}
	current := ""
	if n := d.find("current-context"); n != nil {
		current = n.Value
	}
	context := d.named("contexts", "context", current)
	if context == nil {
		return Kubeconfig{}, fmt.Errorf("its current context %q does not exist", current)
	}
	k := Kubeconfig{doc: d, in: map[string][]string{}}
	for _, in := range []string{"cluster", "user"} {
		n := d.find(append(slices.Clone(context), in)...)
		if n == nil {
			return Kubeconfig{}, fmt.Errorf("its context %q specifies no %s", current, in)
		}
		if k.in[in] = d.named(in+"s", in, n.Value); k.in[in] == nil {
			return Kubeconfig{}, fmt.Errorf("it has no %s %q, which its context %q uses", in, n.Value, current)
		}
	}
	return k, nil
}

// named returns the path to a key of a named list item.
func (d document) named(list, key, name string) []string {
	n := d.find(list)
	if n == nil || n.Kind != yaml.SequenceNode {
		return nil
	}
	for i, item := range n.Content {
		if is := yamlnode.Value(item, "name"); is != nil && is.Value == name && yamlnode.Value(item, key) != nil {
			return []string{list, fmt.Sprint(i), key}
		}
	}
	return nil
}

// Text returns the text of the kubeconfig.
func (k Kubeconfig) Text() string { return k.doc.text }

// Get returns a field's value, or "".
func (k Kubeconfig) Get(f Field) string { return k.doc.scalar(k.path(f)...) }

func (k Kubeconfig) path(f Field) []string {
	return append(slices.Clone(k.in[fields[f].in]), fields[f].key)
}

// Set changes a field, which must exist. Only the TLS server name is added if it is missing.
func (k Kubeconfig) Set(f Field, to string) (Kubeconfig, error) {
	path := k.path(f)
	if k.doc.find(path...) != nil {
		d, err := k.doc.set(path, to)
		return Kubeconfig{doc: d, in: k.in}, err
	}
	parent := path[:len(path)-1]
	preceding := Server.String()
	if f != TLSServerName {
		return Kubeconfig{}, fmt.Errorf("the kubeconfig has no %s in %s", f, strings.Join(parent, "."))
	}
	edits, err := k.doc.insertKey(k.doc.find(parent...), f.String(), preceding, to)
	if err != nil {
		return Kubeconfig{}, fmt.Errorf("%s: %w", f, err)
	}
	d, err := k.doc.edited(edits, func(root *yaml.Node) {
		in := document{root: root}.find(parent...)
		for i := 0; i < len(in.Content); i += 2 {
			if in.Content[i].Value == preceding {
				in.Content = slices.Insert(in.Content, i+2, &yaml.Node{Kind: yaml.ScalarNode, Value: f.String()},
					&yaml.Node{Kind: yaml.ScalarNode, Value: to})
				return
			}
		}
	})
	if err != nil {
		return Kubeconfig{}, fmt.Errorf("%s: %w", f, err)
	}
	return ReadKubeconfig(d.text)
}

// ServerURL reads an address as clients do, which use HTTP if it has no scheme. The result is empty if the address is invalid.
func ServerURL(server string) *url.URL {
	if !strings.Contains(server, "://") {
		server = "http://" + server
	}

	u, err := url.Parse(server)
	if err != nil {
		return &url.URL{}
	}
	return u
}

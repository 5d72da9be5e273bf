package kubeadm

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"
)

// Init returns c with its apiVersion and kind set.
func Init(c InitConfiguration) InitConfiguration {
	c.TypeMeta = metav1.TypeMeta{APIVersion: APIVersion, Kind: "InitConfiguration"}
	return c
}

// Cluster returns c with its apiVersion and kind set.
func Cluster(c ClusterConfiguration) ClusterConfiguration {
	c.TypeMeta = metav1.TypeMeta{APIVersion: APIVersion, Kind: "ClusterConfiguration"}
	return c
}

// Args merges maps of flags, later ones taking precedence, and returns the flags sorted by name. In the maps, the values of a repeated
// flag are separated by NUL.
func Args(flags ...map[string]string) []Arg {
	all := map[string]string{}
	for _, f := range flags {
		maps.Copy(all, f)
	}
	var out []Arg
	for _, name := range slices.Sorted(maps.Keys(all)) {
		for value := range strings.SplitSeq(all[name], "\x00") { // see service.Repeated
			out = append(out, Arg{name, value})
		}
	}
	return out
}

// Write joins documents into one file for kubeadm's --config. A document of type []byte must already be YAML.
func Write(docs ...any) ([]byte, error) {
	var out bytes.Buffer
	for i, d := range docs {
		text, is := d.([]byte)
		if !is {
			var err error
			if text, err = yaml.Marshal(d); err != nil {
				return nil, fmt.Errorf("write %T: %w", d, err)
			}
		}
		if i > 0 {
			out.WriteString("---\n")
		}
		out.Write(text)
	}
	return out.Bytes(), nil
}

package offline

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/node/host"
)

// Source is the control plane node to read from.
type Source struct {
	Host host.Host
	// Flag returns the value of a kube-apiserver or etcd flag on the host, or "" if it is not set.
	Flag func(program, name string) string
	// DataDir is etcd's data directory on the host. The default is its --data-dir.
	DataDir string
	// CAKey is the etcd CA key to use if none is stored next to the CA certificate. It may be nil.
	CAKey []byte
}

// Cluster is the cluster state that was read from etcd.
type Cluster struct {
	From       string // a human-readable description of the source
	Members    []etcd.Member
	Nodes      []corev1.Node
	ConfigMaps map[string]map[string]string // by NAMESPACE/NAME
}

// content is etcd's member list and the raw values by key.
type content struct {
	from    string
	members []etcd.Member
	values  map[string][]byte
}

// Read returns the etcd members, the nodes, and those of the given ConfigMaps (NAMESPACE/NAME) that exist.
func Read(ctx context.Context, s Source, configMaps ...string) (Cluster, error) {
	root := path.Join("/", cmp.Or(s.Flag("kube-apiserver", "etcd-prefix"), "registry"))
	nodes, named := path.Join(root, "minions")+"/", path.Join(root, "configmaps")+"/"
	prefixes := []string{nodes}
	for _, name := range configMaps {
		prefixes = append(prefixes, named+name)
	}
	c, unserved := s.served(ctx, prefixes)
	if unserved != nil {
		var err error
		if c, err = s.onDisk(ctx, prefixes); err != nil {
			return Cluster{}, fmt.Errorf("etcd could not be queried (%w), and its database could not be read: %w", unserved, err)
		}
	}
	out := Cluster{From: c.from, Members: c.members, ConfigMaps: map[string]map[string]string{}}
	for _, key := range slices.Sorted(maps.Keys(c.values)) {
		var err error
		name := strings.TrimPrefix(key, named)
		if unversioned, _, _ := strings.Cut(name, "-1."); slices.Contains(configMaps, unversioned) { // as in kubelet-config-1.21
			var m corev1.ConfigMap
			err = kubeapi.DecodeStored(c.values[key], &m)
			out.ConfigMaps[name] = m.Data
		} else if strings.HasPrefix(key, nodes) {
			var n corev1.Node
			err = kubeapi.DecodeStored(c.values[key], &n)
			out.Nodes = append(out.Nodes, n)
		}
		if err != nil {
			return Cluster{}, fmt.Errorf("read %q from %s: %w", key, c.from, err)
		}
	}
	return out, nil
}

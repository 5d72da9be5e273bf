package acceptance

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/ops/adopt"
	"quorate.dev/quorate/internal/util/lists"
)

// Discover returns the file of the kubeadm cluster on the first control plane node of want. It logs in only to the hosts of want, and
// fails if the cluster has any other node or etcd member.
func Discover(ctx context.Context, want *spec.Cluster, connect func(spec.Host) host.Host) (*spec.Cluster, error) {
	first := want.ControlPlanes()[0]
	seed := adopt.Seed{Host: connect(first), Address: first.Address}
	defer seed.Host.Close()
	listed := func(_, address string) host.Host {
		if h, ok := lists.Find(want.Spec.Hosts, func(h spec.Host) bool { return h.Internal() == address || h.Address == address }); ok {
			return connect(h)
		}
		return nil
	}
	found, err := adopt.Inspect(ctx, adopt.Options{Seeds: []adopt.Seed{seed}, Connect: listed, Name: Name, Now: time.Now()})
	if err != nil {
		return nil, fmt.Errorf("look for a kubeadm cluster: %w", err)
	}
	if found.EtcdErr != nil {
		return nil, fmt.Errorf("list the etcd members: %w", found.EtcdErr)
	}
	for _, m := range found.Machines {
		if m.Seen.Err != nil {
			return nil, fmt.Errorf("the cluster includes %s (%s), which was not inspected: %w", m.Name, m.Internal, m.Seen.Err)
		}
	}
	if err := requirePlugin(found.API); err != nil {
		return nil, err
	}
	text, _, err := found.Make()
	if err != nil {
		return nil, err
	}
	file, _, err := spec.Parse("the generated file", text)
	return file, err
}

// requirePlugin refuses a pod network that would not extend to the nodes that the test adds.
func requirePlugin(api adopt.API) error {
	switch {
	case api.Stored != "":
		return errors.New("no API server could be queried; the test needs a working cluster")
	case !slices.ContainsFunc(api.Workloads, isPlugin):
		return errors.New("no DaemonSet mounts the CNI configuration directory; the test needs a network plugin that sets up new nodes")
	}
	return nil
}

// isPlugin recognizes Weave Net by its image, because it mounts all of /etc.
func isPlugin(w adopt.Workload) bool {
	return w.Kind == "DaemonSet" && (w.Network || strings.Contains(strings.Join(w.Images, " "), "weave-kube"))
}

package observe

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/revision"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/util/lists"
)

// APIView is the state of the cluster according to an API server.
type APIView struct {
	Conflict model.Problem // a change in the file that is impossible for an existing cluster
	Err      error         // why no API server could be queried
	Nodes    map[model.HostID]kubeapi.NodeStatus
	Moving   map[model.HostID][]kubeapi.Pod // the pods still to be evicted from nodes being drained
	Addons   map[string]model.Installed
	Names    map[string]string // the server in each ConfigMap, by its name; "" if it has none
	OldCAs   bool              // a ConfigMap has an earlier generation of a CA
	// Departed are the hosts that were removed from the file: those in the last applied file, and those from earlier files that are not
	// cleaned up yet.
	Departed []kubeapi.Departed
	// Applied are the hosts in the last applied file.
	Applied []string
	Stored  revision.Stored `json:"-"` // that file, with its history
	Masters []model.HostID  // the control plane nodes in that file
	// Elsewhere has the previous address of each host whose address in the file has changed. It may be a different machine.
	Elsewhere     map[model.HostID]string
	KubeadmConfig []byte // kubeadm's configuration, only in an adopted cluster
	// KubeletConfigs are those in its ConfigMaps, by name. They are queried only if the file has spec.kubeletConfiguration.
	KubeletConfigs map[string]string `json:"-"`
	// Proxies are the kube-proxy pods. They are queried only if one of them has no observed connection.
	Proxies []kubeapi.Reader
	Proxy   ProxyView `json:"-"` // only in an adopted cluster
	// DNS are the pods of quorate's CoreDNS. They are queried only if too few are ready.
	DNS       []kubeapi.Reader
	Workloads Workloads
	endpoints []string // the endpoints in the last applied file
}

// Possible returns how many of a workload's replicas can run, with at most one per node. Add-ons thus do not wait for a node that is
// down.
func (v *APIView) Possible(want int) int {
	nodes := 0
	for _, n := range v.Nodes {
		if n.Ready && !n.Unschedulable {
			nodes++
		}
	}
	return min(want, max(1, nodes))
}

// appliedHosts returns the hosts in a cluster file that is stored in the cluster. It parses nothing else, because the file may be from
// another version of quorate, and a parse error would discard the whole API view.
func appliedHosts(text []byte) ([]kubeapi.Departed, error) {
	var file struct {
		Spec struct {
			Adopted struct{ Hosts []string }
			Hosts   []struct {
				Name, Address string
				Roles         []string
			}
		}
	}
	if err := yaml.Unmarshal(text, &file); err != nil {
		return nil, err
	}
	var out []kubeapi.Departed
	for _, h := range file.Spec.Hosts {
		out = append(out, kubeapi.Departed{Name: h.Name, Address: h.Address, Roles: h.Roles,
			Found: slices.Contains(file.Spec.Adopted.Hosts, h.Name)})
	}
	return out, nil
}

// CompareKept compares the file with what the cluster stores: the text of the last applied file, and the list of hosts that were removed
// earlier and are not yet verified to be cleaned up.
func (v *APIView) CompareKept(file *spec.Cluster, text []byte, list []kubeapi.Departed) error {
	v.Applied, v.Masters, v.Conflict = nil, nil, otherNetwork(text, file.Spec.Network)
	v.endpoints = appliedEndpoints(text)
	old, err := appliedHosts(text)
	if err != nil {
		return fmt.Errorf("kube-system/quorate-cluster: %w", err)
	}
	unmanagedEtcd := file.Spec.Origins().EtcdUnmanaged()
	for _, h := range old {
		if !unmanagedEtcd || !slices.Equal(h.Roles, []string{spec.RoleEtcd}) { // an unmanaged member has nothing to clean up
			list = append(list, h)
		}
		v.Applied = append(v.Applied, h.Name)
		if slices.Contains(h.Roles, spec.RoleControlPlane) {
			v.Masters = append(v.Masters, model.HostID(h.Name))
		}
	}
	v.Departed, v.Elsewhere = compare(append(list, v.leftAdopted(file, len(text) == 0)...), file)
	return nil
}

// leftAdopted returns the adopted hosts that were removed from the file before one was stored in the cluster. Their addresses come from
// their Nodes or, until a file is stored, from spec.adopted.
func (v *APIView) leftAdopted(file *spec.Cluster, first bool) (out []kubeapi.Departed) {
	gone := file.FoundAndGone()
	for _, name := range slices.Sorted(maps.Keys(gone)) {
		at := v.Nodes[model.HostID(name)].Address
		if first {
			at = cmp.Or(gone[name], at)
		}
		if at != "" {
			out = append(out, kubeapi.Departed{Name: name, Address: at, Found: true})
		}
	}
	return out
}

// InAppliedFile reports whether the last applied file lists the host.
func (v APIView) InAppliedFile(id model.HostID) bool { return slices.Contains(v.Applied, string(id)) }

// Left returns the cluster's record of a host that was removed from the file.
func (v APIView) Left(id model.HostID) (kubeapi.Departed, bool) {
	return lists.Find(v.Departed, func(d kubeapi.Departed) bool { return d.Name == string(id) })
}

// noted returns whether the cluster has a record that the host was removed.
func (v APIView) noted(id model.HostID, created model.Known[bool]) model.Known[bool] {
	if v.Err != nil && !created.Is(false) {
		return model.Unknown[bool](v.Err.Error())
	}
	_, left := v.Left(id)
	return model.Is(left)
}

// compare returns the recorded hosts that are no longer in the file, and those that have a different address in it. A machine that is in
// the file under another name does not count as removed: it would be cleaned up while it is being set up.
func compare(kept []kubeapi.Departed, file *spec.Cluster) (gone []kubeapi.Departed, elsewhere map[model.HostID]string) {
	addresses := lists.Map(file.Spec.Hosts, func(h spec.Host) string { return h.Address })
	seen, elsewhere := map[string]bool{}, map[model.HostID]string{}
	for _, d := range kept {
		h, stays := file.Host(d.Name)
		switch {
		case stays && h.Address != d.Address:
			elsewhere[model.HostID(d.Name)] = d.Address
		case !stays && !slices.Contains(addresses, d.Address) && !seen[d.Name]:
			gone = append(gone, d)
			seen[d.Name] = true
		}
	}
	return gone, elsewhere
}

func (v APIView) node(g *goal.Goal, id model.HostID, created model.Known[bool]) model.NodeState {
	no := model.NodeState{Registered: model.Is(false), Ready: model.Is(false), Configured: model.Is(false), Drained: model.Is(false)}
	if v.Err != nil {
		if created.Is(false) {
			return no
		}
		u := model.Unknown[bool](v.Err.Error())
		return model.NodeState{Registered: u, Ready: u, Configured: u, Drained: u}
	}
	n, there := v.Nodes[id]
	if !there {
		return no
	}
	return model.NodeState{Registered: model.Is(true), Ready: model.Is(n.Ready), Configured: model.Is(!n.Leaving && g.NodeFits(id, n)),
		Drained:   model.Is(n.Leaving && n.Unschedulable && (n.GivenUp || len(v.Moving[id]) == 0)),
		Faltering: n.Leaving && !n.Ready && !n.Silent, Master: n.Master()}
}

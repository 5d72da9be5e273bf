package goal

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/lists"
)

// SamePodCIDRs reports whether a goal for other traits would give every host, including those that leave, the same pod CIDR and
// address. Nothing else in a goal depends on the Node objects.
func (g *Goal) SamePodCIDRs(seen map[model.HostID]HostTraits) bool {
	nodes, disputed, err := nodesOf(g.File, seen)
	return err == nil && maps.Equal(disputed, g.LeftOut) && slices.Equal(leaving(g.File, nodes, seen), g.Base.Leaving) &&
		!slices.ContainsFunc(nodes, func(n topology.Node) bool { return n != g.Host(model.HostID(n.Name)).Node })
}

// leaving returns the hosts that are not in the file but may still run pods. Other nodes keep their routes to them until the last pod has
// moved. A host is omitted if one in the file has taken over its address or pod CIDR.
func leaving(file *spec.Cluster, nodes []topology.Node, seen map[model.HostID]HostTraits) (out []topology.Node) {
	held, _ := heldPodCIDRs(file, seen)
	for _, id := range slices.Sorted(maps.Keys(seen)) {
		s := seen[id]
		s.PodCIDR = held[id]
		if s.Address == "" || s.PodCIDR == "" || slices.ContainsFunc(nodes, func(n topology.Node) bool {
			return n.Name == string(id) || n.Address == s.Address || n.PodCIDR == s.PodCIDR
		}) {
			continue
		}
		n := topology.Node{Name: string(id), Address: s.Address, PodCIDR: s.PodCIDR}
		if second, err := file.Spec.Network.SecondCIDR(s.PodCIDR); err == nil && s.SecondAddress != "" {
			n.SecondAddress, n.SecondPodCIDR = s.SecondAddress, second
		}
		out = append(out, n)
	}
	return out
}

// nodesOf returns the nodes in the file, each with its existing pod CIDR or the first free one. A node's network is therefore known
// before its Node object and its first pod exist.
func nodesOf(file *spec.Cluster, seen map[model.HostID]HostTraits) (nodes []topology.Node,
	disputed map[model.HostID]model.Problem, err error) {
	held, disputed := heldPodCIDRs(file, seen)
	taken := map[string]bool{}
	for _, cidr := range held {
		taken[cidr] = true
	}
	etcd := lists.Map(file.EtcdHosts(), func(h spec.Host) string { return h.Name })
	next := 0
	for _, h := range file.Spec.Hosts {
		n := topology.Node{Name: h.Name, Address: h.InternalAddress, ControlPlane: h.Has(spec.RoleControlPlane),
			Worker: h.Has(spec.RoleWorker), Etcd: slices.Contains(etcd, h.Name), LoadBalancer: h.Has(spec.RoleLoadBalancer)}
		n.Address = cmp.Or(n.Address, h.Address)
		if file.Spec.Network.CNI == "bridge" && (n.ControlPlane || n.Worker) {
			n.PodCIDR = held[model.HostID(h.Name)]
			for n.PodCIDR == "" {
				p, err := file.PodCIDRs(next)
				if err != nil {
					return nil, nil, fmt.Errorf("pod network of %s: %w", h.Name, err)
				}
				next++
				if !taken[p.String()] {
					n.PodCIDR = p.String()
				}
			}
		}
		if strings.Contains(file.Spec.Network.ServiceCIDR, ",") {
			n.SecondAddress = h.SecondAddress
		}
		if n.SecondPodCIDR, err = file.Spec.Network.SecondCIDR(n.PodCIDR); err != nil {
			return nil, nil, fmt.Errorf("pod network of %s: %w", h.Name, err)
		}
		nodes = append(nodes, n)
	}
	return nodes, disputed, nil
}

// heldPodCIDRs returns the pod CIDRs that hosts hold. The Node object takes precedence over the host, and ranges that are not valid in this
// pod network are ignored. If several hosts claim a range, it goes to the one that is in the file, then to the one whose Node has it, then
// to the oldest Node. The other claimants in the file are disputed.
func heldPodCIDRs(file *spec.Cluster, seen map[model.HostID]HostTraits) (map[model.HostID]string, map[model.HostID]model.Problem) {
	held := map[model.HostID]string{}
	disputed := map[model.HostID]model.Problem{}
	hosts := map[string][]model.HostID{}
	for _, id := range slices.Sorted(maps.Keys(seen)) {
		cidr := cmp.Or(validPodCIDR(file, seen[id].NodePodCIDR), validPodCIDR(file, seen[id].PodCIDR))
		if cidr != "" {
			hosts[cidr] = append(hosts[cidr], id)
		}
	}
	at := map[model.HostID]int{}
	for i, h := range file.Spec.Hosts {
		at[model.HostID(h.Name)] = i + 1
		if !h.Has(spec.RoleControlPlane) {
			at[model.HostID(h.Name)] += len(file.Spec.Hosts) // workers sort after control plane nodes
		}
	}
	no := func(b bool) int { return model.Ordinal(!b) }
	for cidr, ids := range hosts {
		slices.SortFunc(ids, func(a, b model.HostID) int {
			x, y := seen[a], seen[b]
			return cmp.Or(no(at[a] != 0)-no(at[b] != 0), no(x.NodePodCIDR != "")-no(y.NodePodCIDR != ""), x.NodeSince.Compare(y.NodeSince),
				at[a]-at[b], strings.Compare(string(a), string(b)))
		})
		held[ids[0]] = cidr
		for _, id := range ids[1:] {
			if at[id] != 0 {
				disputed[id] = model.Problemf("its pod CIDR %s is also assigned to %s", cidr, ids[0]).
					WithFix("drain it, remove %s on it, delete its Node object, and apply again", LayoutOf(file).PodNetwork.Conflist)
			}
		}
	}
	return held, disputed
}

// validPodCIDR returns text if it is a valid pod CIDR for a node, and "" otherwise.
func validPodCIDR(file *spec.Cluster, text string) string {
	n := file.Spec.Network
	all := spec.Ranges(n.PodCIDR)
	p, err := netip.ParsePrefix(text)
	if err != nil || p != p.Masked() || p.Bits() != n.MaskSize(p) || len(all) == 0 || !all[0].Contains(p.Addr()) {
		return ""
	}
	return p.String()
}

package precond

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/lists"
)

// refusedVersions says why a host's versions are not changed to the file's. "" is nothing.
func refusedVersions(c model.Cluster, have, want *model.Host) string {
	var says []string
	for v := range model.NumComponents {
		if !Changes(have, want, v) {
			continue
		}
		why, key := cmp.Or(want.Pinned, refusedVersion(c, have, want, v)), "artifacts.versions."+v.String()
		if product(v) == kubernetes {
			key = "kubernetes.version"
		}
		todo := "set " + key + " to the running version"
		if shall := want.Components[v].Version; release.Binary(shall) != shall {
			todo += " and remove upgrade.emulate"
		}
		said := fmt.Sprintf("it runs %s %s, but the file specifies %s: %s; %s, then try again", product(v),
			have.Components[v].Version, want.Components[v].Version, why, todo)
		if why != "" {
			says = lists.Add(says, said)
		}
	}
	return strings.Join(says, "; ")
}

// refusedVersion judges the change of one component. An apply makes stops on a longer way;
// a kubelet may leave minors out, for its node is drained.
func refusedVersion(c model.Cluster, have, want *model.Host, v model.Component) string {
	is, shall, back := have.Components[v].Version, want.Components[v].Version, RollsBack(have, want, v)
	switch {
	case !ChangesMinor(have, want, v), back && wayBack(c, have, want, v):
	case back && v == model.Etcd:
		return "quorate does not roll back to an older minor version once all members are upgraded"
	case back && v == model.Containerd:
		return "quorate does not roll back to an older minor version, which may be unable to read what this one has stored"
	case back:
		return "quorate does not roll back to an older minor version once all API servers are upgraded"
	case (v == model.Etcd || v == model.APIServer) && !nextMinor(is, shall):
		return "a restart can advance only one minor version"
	case v == model.Etcd && release.EtcdLeaves(is) == "":
		return "quorate does not know the upgrade path from that minor version to the next"
	case v == model.Etcd && release.Compare(is, release.EtcdLeaves(is)) < 0:
		return "the next minor version requires " + release.EtcdLeaves(is) + " or newer first"
	}
	return ""
}

// RollsBack says that a component is to become an older minor.
func RollsBack(have, want *model.Host, v model.Component) bool {
	return ChangesMinor(have, want, v) && release.Compare(want.Components[v].Version, have.Components[v].Version) < 0
}

// wayBack says that a part of the control plane may return to the minor before. While another
// API server, or another member of etcd, has that one, all that is stored is fit for it. A lone
// one may return while it does not serve and nothing has followed it.
func wayBack(c model.Cluster, have, want *model.Host, v model.Component) bool {
	shall := want.Components[v].Version
	mixed := func(of model.Component) bool {
		_, is := Anyone(c, func(h model.Host) bool { return SameMinor(h.Components[of].Version, shall) })
		return is
	}
	switch {
	case !nextMinor(shall, have.Components[v].Version):
	case v == model.Etcd:
		others := slices.ContainsFunc(c.Critical(), func(id model.HostID) bool {
			return c.Hosts[id].Roles.Has(model.EtcdHost) && c.Hosts[id] != *have
		})
		return mixed(v) || !others && !have.Runs(v)
	case v == model.APIServer || v == model.ControllerManager || v == model.Scheduler:
		return mixed(model.APIServer) || have.Ready.Is(false) && SameMinor(have.Components[model.ControllerManager].Version, shall)
	}
	return false
}

// EndsRollback says that a step takes the last API server, or the last member of etcd, out of a minor.
func (o Host) EndsRollback(c model.Cluster, have *model.Host, v model.Component) bool {
	return (v == model.APIServer || v == model.Etcd) && ChangesMinor(have, o.Want, v) && !RollsBack(have, o.Want, v) &&
		!slices.ContainsFunc(c.Critical(), func(id model.HostID) bool {
			return id != o.ID && SameMinor(c.Hosts[id].Components[v].Version, have.Components[v].Version)
		})
}

const kubernetes = "Kubernetes"

// product is what a component's version is the version of.
func product(v model.Component) string {
	if v == model.Etcd || v == model.Containerd {
		return v.String()
	}
	return kubernetes
}

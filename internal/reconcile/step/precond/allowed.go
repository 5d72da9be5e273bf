package precond

import (
	"cmp"
	"slices"

	"quorate.dev/quorate/internal/config/feature"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/lists"
)

// refusedVersions returns why a host's versions cannot be changed to the file's, or "" if they can.
func refusedVersions(c model.Cluster, have, want *model.Host) model.Problem {
	var says []model.Problem
	for v := range model.NumComponents {
		if !Changes(have, want, v) {
			continue
		}
		why, key := cmp.Or(want.Pinned, refusedVersion(c, have, want, v)), "artifacts.versions."+v.String()
		if product(v) == kubernetes {
			key = "kubernetes.version"
		}
		todo := "set " + key + " to the running version"
		if desired := want.Components[v].Version; release.Binary(desired) != desired {
			todo += " and remove upgrade.emulate"
		}
		message := model.Problemf("it runs %s %s, but the file specifies %s: %s",
			product(v), have.Components[v].Version, want.Components[v].Version, why).
			WithFix("%s, then try again", todo)
		if why != "" {
			says = lists.Add(says, message)
		}
	}
	if len(says) == 0 {
		return model.Problem{}
	}

	first := says[0]
	for _, next := range says[1:] {
		first.Fix += "; " + next.Error()
	}
	return first
}

// refusedVersion checks the version change of one component. apply splits a longer upgrade into intermediate versions. A kubelet may skip
// minor versions, because its node is drained.
func refusedVersion(c model.Cluster, have, want *model.Host, v model.Component) string {
	is, desired, back := have.Components[v].Version, want.Components[v].Version, RollsBack(have, want, v)
	switch {
	case v == model.Etcd && mayRejectAPIServers(c, desired):
		return "etcd after " + release.EtcdForOldClusters + " may reject API servers before " + release.ValidEtcdAuthority.String()
	case !ChangesMinor(have, want, v), back && canRollBack(c, have, want, v):
	case back && nextMinor(desired, is) && len(unqueried(c, v)) > 0:
		return "a rollback needs a host that still runs the older minor version, and " + model.Join(unqueried(c, v), ", ") +
			" could not be queried"
	case back && v == model.Etcd:
		return "quorate does not roll back to an older minor version once all members are upgraded"
	case back && v == model.Containerd:
		return "quorate does not roll back to an older minor version, which may be unable to read what this one has stored"
	case back:
		return "quorate does not roll back to an older minor version once all API servers are upgraded"
	case v == model.APIServer && refusedUpgrade(is, desired) != "":
		return refusedUpgrade(is, desired)
	case (v == model.Etcd || v == model.APIServer) && !nextMinor(is, desired):
		return "a restart can advance only one minor version"
	case v == model.Etcd && release.UnsoundEtcd(desired):
		return "before " + release.SoundEtcd + ", a crash can leave its members with different data"
	case v == model.Etcd && release.EtcdLeaves(is) == "":
		return "quorate does not know the upgrade path from that minor version to the next"
	case v == model.Etcd && release.Compare(is, release.EtcdLeaves(is)) < 0:
		return "the next minor version requires " + release.EtcdLeaves(is) + " or newer first"
	}
	return ""
}

// unqueried returns the unreachable hosts whose versions decide whether a component can roll back.
func unqueried(c model.Cluster, v model.Component) []model.HostID {
	return lists.Where(c.Critical(), func(id model.HostID) bool {
		h := c.Hosts[id]
		return !h.Up() && (v == model.Etcd && h.Roles.Has(model.EtcdHost) || product(v) == kubernetes && h.Roles.Has(model.ControlPlane))
	})
}

func mayRejectAPIServers(c model.Cluster, etcd string) bool {
	return slices.ContainsFunc(c.Critical(), func(id model.HostID) bool {
		return release.EtcdMayReject(c.Hosts[id].Components[model.APIServer].Version, etcd)
	})
}

func refusedUpgrade(from, to string) string {
	return cmp.Or(feature.UpgradeFrom.VersionRefusal(from), feature.UpgradeTo.VersionRefusal(to))
}

// RollsBack reports whether a component is to move to an older minor version.
func RollsBack(have, want *model.Host, v model.Component) bool {
	return ChangesMinor(have, want, v) && release.Compare(want.Components[v].Version, have.Components[v].Version) < 0
}

// canRollBack reports whether a control plane component may roll back to the previous minor version. While another API server or etcd
// member still runs that version, all stored data is compatible with it. A single one may roll back while it is not serving and nothing
// else has been upgraded after it.
func canRollBack(c model.Cluster, have, want *model.Host, v model.Component) bool {
	desired := want.Components[v].Version
	mixed := func(of model.Component) bool {
		_, is := Anyone(c, func(h model.Host) bool { return stillHas(h, of, desired) })
		return is
	}
	switch {
	case !nextMinor(desired, have.Components[v].Version):
	case v == model.Etcd:
		others := slices.ContainsFunc(c.Critical(), func(id model.HostID) bool {
			return c.Hosts[id].Roles.Has(model.EtcdHost) && c.Hosts[id] != *have
		})
		return mixed(v) || !others && !have.Runs(v)
	case v == model.APIServer || v == model.ControllerManager || v == model.Scheduler:
		return mixed(model.APIServer) || have.Ready.Is(false) && SameMinor(have.Components[model.ControllerManager].Version, desired)
	}
	return false
}

// stillHas reports whether a host has a component of that minor version. A removed one does not count, because no upgrade waits for it.
func stillHas(h model.Host, v model.Component, version string) bool {
	removed := h.Etcd.Member.Is(model.NoMember) && (v == model.Etcd || h.Departed.Is(true))
	return !removed && SameMinor(h.Components[v].Version, version)
}

// EndsRollback reports whether a step upgrades the last API server or etcd member that runs the old minor version.
func (o Host) EndsRollback(c model.Cluster, have *model.Host, v model.Component) bool {
	return (v == model.APIServer || v == model.Etcd) && ChangesMinor(have, o.Want, v) && !RollsBack(have, o.Want, v) &&
		!slices.ContainsFunc(c.Critical(), func(id model.HostID) bool {
			return id != o.ID && stillHas(c.Hosts[id], v, have.Components[v].Version)
		})
}

const kubernetes = "Kubernetes"

// product returns the name of the project that a component's version refers to.
func product(v model.Component) string {
	if v == model.Etcd || v == model.Containerd {
		return v.String()
	}
	return kubernetes
}

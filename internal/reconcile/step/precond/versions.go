package precond

import (
	"fmt"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
)

// Changes reports whether an installed component is to change its version.
func Changes(have, want *model.Host, v model.Component) bool {
	is, desired := have.Components[v].Version, want.Components[v].Version
	return is != "" && desired != "" && is != desired
}

func ChangesMinor(have, want *model.Host, v model.Component) bool {
	return Changes(have, want, v) && !SameMinor(have.Components[v].Version, want.Components[v].Version)
}

// Skips reports whether a kubelet or kube-proxy keeps its older minor version during an intermediate version of an upgrade. One that must
// restart anyway, in order to register or to use another route to the API, is upgraded. A stopped kubelet skips too, because other steps
// stop it briefly.
func Skips(have, want *model.Host, v model.Component) bool {
	if want.OldestKubelet == 0 || v != model.Kubelet && v != model.KubeProxy {
		return false
	}
	if is := release.Minor(have.Components[v].Version); is < want.OldestKubelet || is >= release.Minor(want.Components[v].Version) {
		return false
	}
	is, known := have.Via.Get()
	reroutes := known && have.Runs(model.Kubelet) && is.Kind != want.Via.Or(is).Kind
	return !reroutes && !have.Node.Registered.Is(false) && (have.Runs(v) || v == model.Kubelet)
}

// ChangesKubelet reports whether a kubelet is to change its minor version now.
func ChangesKubelet(have, want *model.Host) bool {
	return ChangesMinor(have, want, model.Kubelet) && !Skips(have, want, model.Kubelet)
}

func SameMinor(a, b string) bool { return release.Series(a) == release.Series(b) }

// nextMinor reports whether shall is exactly one minor version after is.
func nextMinor(is, desired string) bool { return release.Minor(desired) == release.Minor(is)+1 }

// AllMembersServe requires that every etcd member is a healthy voter, before one restarts with a different version.
func AllMembersServe(c model.Cluster) error {
	for _, id := range c.Critical() {
		if h := c.Hosts[id]; h.Roles.Has(model.EtcdHost) && !Votes(h) {
			return NotYet(c, id, fmt.Sprintf("the etcd member on %s is not serving", id))
		}
	}
	return nil
}

// NoneTooOld enforces the version skew policy: no API server may be on an older minor version than the given one. If another is set, the
// version is that of another API server, and they may be one minor version older.
func (o Host) NoneTooOld(c model.Cluster, h *model.Host, version string, another bool) error {
	if version == "" {
		return nil
	}
	for _, id := range c.Critical() {
		other := c.Hosts[id]
		is := other.Components[model.APIServer].Version
		switch {
		case is == version || !other.Roles.Has(model.ControlPlane):
		case is == "" && !other.Up() && (Changes(h, o.Want, model.APIServer) || Changes(h, o.Want, model.Kubelet)):
			return NotYet(c, id, fmt.Sprintf("the version of the API server on %s is not known", id))
		case is == "" || SameMinor(is, version) || release.Compare(is, version) > 0:
		case !another || !nextMinor(is, version):
			return fmt.Errorf("the API server on %s is still %s", id, is)
		}
	}
	return nil
}

// DrainsFirst reports whether the node must be drained before its kubelet changes minor version. If no other node could take its pods,
// they keep running instead.
func (o Host) DrainsFirst(c model.Cluster, h *model.Host) bool {
	return ChangesKubelet(h, o.Want) && !o.Want.KeepsPods && o.Undrained(*h) && c.PodsCanMove(o.ID)
}

// BeginsUpgrade reports whether a step changes the version of the cluster's first API server or etcd member, which calls for a snapshot.
// So does the first one that joins with a new version, if a remaining member can hold the snapshot. It is false if etcd is not serving.
func BeginsUpgrade(c model.Cluster, have, want *model.Host, v model.Component) bool {
	if v != model.APIServer && v != model.Etcd {
		return false
	}
	servesOld := func(h model.Host) bool {
		return Changes(&h, want, v) && (Votes(h) || v == model.APIServer && h.Ready.Is(true))
	}
	_, remains := Anyone(c, func(h model.Host) bool { return Votes(h) && h.Roles.Has(model.EtcdHost) })
	joins := remains && have.Components[v].Disk.Is("") && (v == model.APIServer || have.Etcd.Member.Is(model.Learner))
	if _, others := Anyone(c, servesOld); !servesOld(*have) && !(joins && others) {
		return false
	}
	_, begun := Anyone(c, func(h model.Host) bool {
		return h.Components[v].Version == want.Components[v].Version && !h.Components[v].Disk.Is("")
	})
	return !begun
}

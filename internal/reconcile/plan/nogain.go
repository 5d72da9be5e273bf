package plan

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/model"
)

// noGain warns when a plan grows the control plane without improving fault tolerance. It relies on the cluster file where it can, because
// a host that is temporarily down is no reason to edit the file.
func (p Plan) noGain(end model.Cluster, losses []model.Loss) (warnings []string) {
	added := p.addedControlPlanes()
	if len(added) == 0 {
		return nil
	}
	warn := func(format string, args ...any) {
		warnings = append(warnings, "adding "+model.Join(added, ", ")+" "+fmt.Sprintf(format, args...))
	}
	members, before := p.members(end)
	const futile = "does not make the cluster fault tolerant: "
	switch n := len(members); {
	case n == 1:
		warn(futile+"all API servers use a single etcd member, on %s. %s", members[0], p.moreMembers())
	case n == 2:
		warn(futile+"etcd needs both of its 2 members for quorum. %s", p.moreMembers())
	case n%2 == 0 && before == n-1:
		warn("gains no fault tolerance: %d etcd members tolerate no more failures than %d. Add one more, or none", n, before)
	}
	for _, loss := range losses {
		if reason := onlyRoute(end, loss); reason != "" {
			warn(futile+"%s", reason)
		}
	}
	return slices.Compact(warnings)
}

// addedControlPlanes returns the new control plane nodes of an existing cluster, unless they only replace others.
func (p Plan) addedControlPlanes() (added []model.HostID) {
	kept, removed := 0, 0
	for _, id := range p.Have.IDs() {
		h, wanted := p.Have.Hosts[id], p.Want.Hosts[id].Roles.Has(model.ControlPlane)
		switch installed := h.Components[model.APIServer].Disk; {
		case wanted && installed.Is("") && !h.Etcd.Member.Is(model.Voter):
			added = append(added, id)
		case wanted && (installed.Known() || !h.Node.Registered.Is(false)):
			kept++
		case !wanted && !h.Unlisted && (installed.Not("") || !installed.Known() && h.Etcd.Member.Is(model.Voter)):
			removed++
		}
	}
	if kept+removed == 0 || len(added) <= removed || !p.Have.Bootstrapped() {
		return nil
	}
	return added
}

// members returns etcd's members once the whole file is applied, and the number of voters before the plan.
func (p Plan) members(end model.Cluster) (ids []model.HostID, before int) {
	for _, id := range end.IDs() {
		voter := p.Have.Hosts[id].Etcd.Member.Is(model.Voter)
		if p.Want.Hosts[id].Roles.Has(model.EtcdHost) || voter && end.Hosts[id].Unlisted {
			ids = append(ids, id)
		}
		before += model.Ordinal(voter)
	}
	return ids, before
}

// moreMembers describes the edit that gives etcd three members.
func (p Plan) moreMembers() string {
	if p.Want.Origins[model.Etcd] == model.Elsewhere {
		return "quorate does not manage this etcd: grow it to three members yourself and run quorate adopt again. quorate can add " +
			"the members itself only if you first remove the cause that the report of quorate adopt gives, and then adopt again"
	}
	for _, h := range p.Want.Hosts {
		if h.Roles.Has(model.ControlPlane) && !h.Roles.Has(model.EtcdHost) {
			return "Give three hosts the role etcd"
		}
	}
	return "Add a third member: another control plane node or an etcd-only member"
}

// onlyRoute explains a loss that cuts clients off by design, with its fix; "" for any other loss.
func onlyRoute(end model.Cluster, loss model.Loss) string {
	const balance = "Set controlPlaneEndpoint to a name with a load balancer behind it (loadBalancer.kind), and list any old " +
		"endpoint in formerEndpoints"
	for _, client := range end.Fixed {
		if client.Hosts == model.SetOf(loss.Host) && !client.Blocks {
			return fmt.Sprintf("the endpoint %s is the address of %s. %s", client.Server, loss.Host, balance)
		}
	}
	if loss.Cause == model.OnlyRoute && slices.Equal(end.Announcing(end.Serving()), []model.HostID{loss.Host}) {
		expired := slices.DeleteFunc(end.KubeVIPNodes(), func(id model.HostID) bool { return !end.Hosts[id].KubeVIP.Expired })
		if len(expired) > 0 {
			return fmt.Sprintf("kube-vip has an expired client certificate on %s. Renew its kubeconfig, then restart it", model.Join(expired, ", "))
		}
		return fmt.Sprintf("kube-vip runs only on %s. Add its static pod to the other control plane nodes", loss.Host)
	}
	for _, name := range loss.CutOff {
		via := end.Hosts[model.HostID(name)].Via.Or(model.Route{})
		switch i := slices.IndexFunc(end.Fixed, func(c model.FixedClient) bool { return c.Name == name }); {
		case i >= 0:
			return end.Fixed[i].Problem() + "; " + end.Fixed[i].Fix
		case via.Kind == model.FixedServer:
			return fmt.Sprintf("%s reaches the API only at the address of %s. %s", name, loss.Host, balance)
		case via.Carriers == model.SetOf(loss.Host):
			return fmt.Sprintf("the load balancer runs only on %s. %s", loss.Host, balance)
		}
	}
	return ""
}

package observe

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/lists"
)

// Notes returns what the reader of a plan should know, and no step takes care of.
func (o *Observation) Notes() []string {
	return slices.Concat(o.MissingKeys(), o.NoEncryptionKey(), o.JoinedByOthers(), o.externalLBNotes(), o.formerEndpointClients(),
		lists.Map(slices.Concat(o.rollRisks(), o.LostEtcdClients(), o.inventoryRisks()), Risk.Summary),
		o.ExpiredKubeconfigs(time.Now()), o.staysExpired(time.Now()), o.proxyNotes())
}

// ChangeNotes returns additional notes for a plan that has steps.
func (o *Observation) ChangeNotes() []string {
	return slices.Concat(o.rollbackNote(), o.tunnels(), o.emptyEtcd(), o.knownFlaws(), o.kubeVIPFailover(), o.kubeletSettingsNote())
}

// knownFlaws warns before a cluster is created with a vulnerable or unmaintained component.
func (o *Observation) knownFlaws() (out []string) {
	for _, name := range []string{"etcd", "containerd", "runc"} {
		version := o.Goal.Artifacts.Versions.Get(name)
		if o.Have.CAsCreated.Is(false) && (release.Flawed(name, version) || release.Unmaintained(name, version) && o.Goal.InstallsRuntime()) {
			out = append(out, release.Advice(name, version))
		}
	}
	return out
}

// externalLBNotes lists the API servers that the operator must add to an external load balancer, or remove from it.
func (o *Observation) externalLBNotes() []string {
	if o.Goal.File.Spec.LoadBalancer.Kind != spec.ExternalBalancer || len(o.Have.Serving())+len(o.Moves()) == 0 ||
		o.Have.KubeVIP.Address != "" {
		return nil
	}
	var todo []string
	at := func(id model.HostID, address string) string {
		return fmt.Sprintf("%s (%s)", id, net.JoinHostPort(address, o.Goal.Layout.APIServer.Port))
	}
	direct := slices.ContainsFunc(o.Goal.Base.APIServers, func(n topology.Node) bool { // the endpoint is an API server's own address
		return net.JoinHostPort(n.Address, o.Goal.Layout.APIServer.Port) == o.Goal.File.Spec.ControlPlaneEndpoint
	})
	for _, id := range o.Goal.IDs() {
		switch h := o.Have.Hosts[id]; {
		case o.Goal.Hosts[id].Node.ControlPlane && h.Components[model.APIServer].Disk.Is("") && !h.Move.Active():
			todo = append(todo, "add "+at(id, o.Goal.Hosts[id].Node.Address)+" as a backend once it responds")
		case !h.Move.Active() || !h.Roles.Has(model.ControlPlane) || direct:
		case !h.Move.Gone:
			todo = append(todo, "add "+at(id, h.Address)+" as a backend now, and remove the one at "+h.Move.From.String()+" after the move")
		default:
			todo = append(todo, "change the backend at "+h.Move.From.String()+" to "+at(id, h.Address))
		}
	}
	for _, d := range o.API.Departed {
		if slices.Contains(d.Roles, spec.RoleControlPlane) && !o.Have.Hosts[model.HostID(d.Name)].Clean.Is(true) {
			todo = append(todo, "remove the backend "+at(model.HostID(d.Name), cmp.Or(o.knownAt(model.HostID(d.Name)), d.Address)))
		}
	}
	if len(todo) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("the load balancer behind %s is external, and quorate does not change it: %s",
		o.Goal.File.Spec.ControlPlaneEndpoint, strings.Join(todo, ", and "))}
}

// JoinedByOthers returns notes about the nodes and etcd members that were joined outside quorate, and what to add to the file to have
// quorate manage them. It needs a responding API server.
func (o *Observation) JoinedByOthers() (notes []string) {
	if o.API.Err != nil {
		return nil
	}
	var names, lines []string
	for _, id := range slices.Sorted(maps.Keys(o.Have.Hosts)) {
		if !o.Have.Hosts[id].Unlisted {
			continue
		}
		if by, other := o.renamed(o.Goal, id); other {
			notes = append(notes, fmt.Sprintf("%s has the address of the running node %s, which is left unchanged: name it %s in the file",
				by, id, id))
			continue
		}
		m, member := o.Etcd.Members[id]
		if !o.Have.Hosts[id].Etcd.Healthy.Is(true) && member {
			notes = append(notes, fmt.Sprintf("%s is an etcd member that was added outside quorate and does not respond; "+
				"if it is permanently gone, remove it: etcdctl member remove %s", id, m.HexID()))
		}
		names = append(names, string(id))
		lines = append(lines, fmt.Sprintf("    - {name: %s, address: %s, roles: [%s]}", id, cmp.Or(o.knownAt(id), "ADDRESS"),
			strings.Join(rolesOf(o.API.Nodes[id], member), ", ")))
	}
	if len(names) == 0 {
		return notes
	}
	all, it := strings.Join(names, ", "), "it"
	if len(names) > 1 {
		it = "them"
	}
	todo := "add to spec.hosts in the file:"
	switch origins := o.Goal.Layout.Origins; {
	case origins.Adopted():
		todo = "run quorate adopt again, or add " + all + " to spec.adopted.hosts and to spec.hosts:"
	case !origins.Kubeadm():
		todo = "drain " + it + ", delete the node, reinstall the machine, and " + todo
	}
	return append(notes, fmt.Sprintf("%s joined the cluster outside quorate, or came back after `quorate forget`: "+
		"nothing will be changed there. To have quorate manage %s, %s\n%s", all, it, todo, strings.Join(lines, "\n")))
}

// rolesOf infers a host's roles from its Node and its etcd membership.
func rolesOf(n kubeapi.NodeStatus, member bool) []string {
	if !n.IsControlPlane() && !member {
		return []string{spec.RoleWorker}
	}
	if n.Name == "" || slices.ContainsFunc(n.Taints, kubeapi.IsControlPlaneTaint) {
		return []string{spec.RoleControlPlane}
	}
	return []string{spec.RoleControlPlane, spec.RoleWorker}
}

const DNSPods = "k8s-app=kube-dns"

// DNSCrashes describes where CoreDNS is crash looping, or returns "" if that was not observed.
func (o *Observation) DNSCrashes() string {
	var nodes []string
	for _, p := range o.API.DNS {
		if p.Looping {
			nodes = append(nodes, p.Node)
		}
	}
	if len(nodes) == 0 {
		return ""
	}
	return fmt.Sprintf("CoreDNS is crash-looping on %s; check its log: kubectl -n kube-system logs -l %s. "+
		"If you change the host's resolv.conf, delete those pods, because they keep the old one", strings.Join(lists.Set(nodes), ", "), DNSPods)
}

// formerEndpointClients lists the clients that still use a former endpoint, and that no step will move.
func (o *Observation) formerEndpointClients() (notes []string) {
	if !o.Goal.Layout.Origins.Adopted() || o.Goal.File.Spec.LoadBalancer.Kind != spec.ExternalBalancer {
		return nil
	}
	for _, e := range o.Goal.File.Spec.FormerEndpoints {
		if users := o.Configured(e); len(users) > 0 {
			notes = append(notes, fmt.Sprintf("still configured to use %s: %s. quorate does not switch them to %s: "+
				"change the server in each, restart the kubelets, and run kubectl -n kube-system rollout restart daemonset/kube-proxy before %s "+
				"is removed", e, strings.Join(users, ", "),
				o.Goal.File.Spec.ControlPlaneEndpoint, e))
		}
	}
	return notes
}

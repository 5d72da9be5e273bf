package observe

import (
	"cmp"
	"maps"
	"net/netip"
	"path"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/lists"
)

// ClockSkewed reports whether a clock is too far off. Certificates are backdated by five minutes, but node leases last only 40 s.
func ClockSkewed(offset time.Duration) bool { return offset.Abs() > 30*time.Second }

// obstacles returns the reasons why quorate must not change a host.
func obstacles(g *goal.Goal, o *Observation, id model.HostID, f inspect.Facts) []model.Problem {
	h, wanted := g.Hosts[id]
	if f.Marker != "" && f.Marker != g.Want.Name {
		return existing(model.Problemf("it belongs to the cluster %q", f.Marker).
			WithFix("run `quorate reset` with that cluster's file first"))
	}
	if !wanted || h.Origin == model.Elsewhere {
		return nil
	}
	if why := cmp.Or(wrongMachine(g, o, id, f), unfit(g, o, id, f)); why.Exists() {
		return []model.Problem{why}
	}
	return hostProblems(g, o, h, id, f)
}

func existing(problems ...model.Problem) []model.Problem {
	return lists.Where(problems, model.Problem.Exists)
}

// describeAll returns the problems on one line, for display.
func describeAll(problems []model.Problem) string {
	return strings.Join(lists.Map(problems, model.Problem.Error), "; also: ")
}

// unfit returns why what is installed on a machine does not fit its entry in the file.
func unfit(g *goal.Goal, o *Observation, id model.HostID, f inspect.Facts) model.Problem {
	switch origin := g.Hosts[id].Origin; {
	case origin == model.FoundUnits: // such a worker cannot be promoted
		return noControlPlane(g, id, f)
	case origin == model.FoundPods:
		if fix := manualRejoin(g, o, id, f); fix != "" {
			return model.Problem{Check: model.NodeFilesCheck, What: whatIsGone(g, id, f), Fix: fix}
		}
		firm, _ := onlyWorker(g, o, id, f)
		return firm
	case !g.Layout.Origins.Cloned(model.Containerd):
		return occupied(g, o, id, f, g.Layout, g.Layout.WithCRIO())
	case f.Marker == "": // it is about to get clones of another host's components, including the runtime
		return occupied(g, o, id, f, g.Layout)
	}
	return model.Problem{}
}

// occupied describes unmanaged components or data on a machine that quorate is to set up. runtimes are the container runtimes that it
// could keep.
func occupied(g *goal.Goal, o *Observation, id model.HostID, f inspect.Facts, runtimes ...layout.Layout) model.Problem {
	if f.Marker != "" { // a node may get cloned units after it has joined, and static pods such as kube-vip
		f.Foreign = lists.Without(f.Foreign, lists.Map(g.Cloned(), g.Layout.UnitPath))
		f.Foreign = lists.Where(f.Foreign, func(file string) bool { return !additionalPod(g.Layout, file) })
	}
	if len(f.Foreign) > 0 {
		return model.Problemf("it has components that quorate did not install: %s", strings.Join(f.Foreign, ", ")).
			WithFix("remove them first, or choose another host")
	}
	if why := runtimeOf(o, g.Hosts[id], id, f, runtimes); why.Exists() {
		return why
	}
	if f.Marker == "" && f.Data {
		return model.Problemf("it has etcd data in %s that quorate did not create", g.Layout.Etcd.Data).
			WithFix("move the data away first, or choose another host")
	}
	return model.Problem{}
}

// additionalPod reports whether a file is a static pod's manifest, and not one that kubeadm writes.
func additionalPod(at layout.Layout, file string) bool {
	return path.Dir(file) == at.Kubelet.Manifests &&
		!slices.ContainsFunc(spec.KubeadmPods, func(name string) bool { return path.Base(file) == name+".yaml" })
}

// onlyWorker checks an adopted host that the file lists as a control plane node, but that has no trace of one. If the API knows it as a
// plain worker, it is promoted in place. Otherwise it may be a control plane node that has lost everything, which blocks all changes
// (firm). If no API server responds and another control plane node has the keys, it is only skipped (left), so that the API servers can
// be repaired.
func onlyWorker(g *goal.Goal, o *Observation, id model.HostID, f inspect.Facts) (firm, left model.Problem) {
	at := g.Layout.PKI
	if firm = noControlPlane(g, id, f); !firm.Exists() || lostKubeconfig(g, f) { // a node that was reset rejoins with the roles in the file
		return model.Problem{}, model.Problem{}
	}
	n, there := o.API.Nodes[id]
	_, member := o.Etcd.Members[id]
	switch {
	case there && !n.IsControlPlane() && !member:
		return model.Problem{}, model.Problem{}
	case o.API.Err != nil && slices.ContainsFunc(g.IDs(), func(other model.HostID) bool {
		return g.Hosts[other].Node.ControlPlane && len(o.Facts[other].Files[at.CA.Key])+len(o.Facts[other].Files[at.SAKey]) > 0
	}):
		return model.Problem{}, model.Problemf("the file lists it as a control plane node, and no API server responds to confirm " +
			"whether it has been one")
	}
	return firm, model.Problem{}
}

// noControlPlane describes an adopted host that the file lists as a control plane node, and that has no trace of one.
func noControlPlane(g *goal.Goal, id model.HostID, f inspect.Facts) model.Problem {
	at := g.Layout.PKI
	hasServer := f.Up(model.APIServer) || (f.Services[model.APIServer].Installed && f.Files[at.SAKey] != nil)
	if !g.Hosts[id].Node.ControlPlane || f.Data || hasServer ||
		len(f.Files[at.CA.Key])+len(f.Files[at.Leaf(pki.APIServer).Cert]) > 0 {
		return model.Problem{}
	}
	return model.Problemf("the file lists it as a control plane node, but it was set up outside quorate and has no trace of a "+
		"control plane: no API server or API server certificate, no CA key and no etcd data; and the API does not list it as "+
		"a worker. If it was a control plane node, restore its %s first, or remove it from the file and apply, then add it "+
		"again", at.Dir)
}

// hostProblems returns all problems that must be fixed on a machine before it can be set up as this host.
func hostProblems(g *goal.Goal, o *Observation, h *goal.Host, id model.HostID, f inspect.Facts) (whys []model.Problem) {
	if got := spec.ArchOf(f.Arch); got == "" {
		whys = append(whys, model.Problemf("its CPU architecture is %s", f.Arch).WithFix("hosts must be amd64 or arm64"))
	} else if got != h.Arch {
		whys = append(whys, model.Problemf("its CPU architecture is %s, but the file specifies %s", f.Arch, h.Arch).
			WithFix("set arch: %s for this host", got))
	}
	if ClockSkewed(f.Offset) {
		whys = append(whys, model.Problemf("its clock differs from this machine's by %s", f.Offset.Round(time.Second)).
			WithFix("synchronize it (chrony, systemd-timesyncd), then apply again").ReportedBy(model.ClockCheck))
	}
	if a, err := netip.ParseAddr(h.Node.Address); err == nil && !slices.Contains(f.Addresses, a.String()) {
		whys = append(whys, lacksAddress(h.Node.Address, f).ReportedBy(model.MovedCheck))
	}
	for _, v := range []model.Component{model.Nginx, model.HAProxy} {
		if s := h.Services[v]; f.OldHost() && s != nil && s.Unit != "" {
			whys = append(whys, model.Problemf("its systemd %d is too old for quorate's %s unit", f.Systemd, v).
				WithFix("set spec.loadBalancer.kind: %s", spec.BuiltinBalancer))
		}
	}
	if f.DataElsewhere && h.Node.Etcd {
		whys = append(whys, model.Problemf("its etcd does not keep its data in %s", g.Layout.Etcd.Data).
			WithFix("set spec.adopted.paths.etcdData to the directory on the host (for a static pod, the volume's hostPath) or, "+
				"if the members differ, make %s a symbolic link to it", g.Layout.Etcd.Data))
	}
	network := existing(unfitNetwork(h, f), noInterface(g, h, f), unmanagedVIP(g, h, f))
	manifests := lists.Map(SecondManifests(h, f), func(found finding.Finding) model.Problem {
		return model.Problem{Check: model.ManifestCheck, What: found.Problem, Fix: found.Fix}
	})
	return slices.Concat(whys, network, unready(g, o, id, f), portConflicts(g, h, f), soleElsewhere(g, o, h, f),
		behindHTTPProxy(g, o, h, f), manifests)
}

// unready returns the problems that would keep a machine from becoming a node. An adopted host has none.
func unready(g *goal.Goal, o *Observation, id model.HostID, f inspect.Facts) []model.Problem {
	if g.Hosts[id].Origin.Found() {
		return nil
	}
	var swap model.Problem
	if fail, set := g.File.Spec.KubeletConfiguration["failSwapOn"]; f.Swap && !(set && fail == false) {
		swap = model.Problemf("swap is on, which prevents the kubelet from starting").
			WithFix("run `swapoff -a` and remove it from /etc/fstab, or set kubeletConfiguration.failSwapOn: false").
			ReportedBy(model.SwapCheck)
	}
	return existing(endpointProblem(g, o, g.Hosts[id], id, f), swap, duplicateMachineID(g, o, id, f, false))
}

// noInterface reports a candidate for the virtual IP that has no interface to announce it on. The default is the interface with the
// host's own address, which must not be loopback. A host that lacks that address gets a different message.
func noInterface(g *goal.Goal, h *goal.Host, f inspect.Facts) model.Problem {
	lb, on := g.File.Spec.LoadBalancer, f.Interfaces[h.Node.Address]
	switch {
	case !h.Inputs.Holds() || lb.VIP.Interface != "" || on != "" && on != "lo",
		!slices.Contains(f.Addresses, h.Node.Address):
		return model.Problem{}
	case on == "":
		on = "none of the observed interfaces"
	}
	return model.Problemf("its address %s is on %s, so quorate cannot tell where to announce %s",
		h.Node.Address, on, lb.VIP.Prefix().Addr()).
		WithFix("set spec.loadBalancer.vip.interface in the file")
}

// unmanagedVIP reports a virtual IP that an unmanaged Keepalived or kube-vip holds. It would keep the address alongside quorate's, and
// they would take each other's connections. The PID check covers a retired load balancer of quorate's, which has no unit file, but holds
// the address until its last connection ends.
func unmanagedVIP(g *goal.Goal, h *goal.Host, f inspect.Facts) model.Problem {
	vip := g.File.Spec.VIPAddress()
	if !h.Inputs.Holds() || !slices.Contains(f.Addresses, vip) || slices.ContainsFunc([]model.Component{model.Balancer, model.Keepalived},
		func(v model.Component) bool { return f.Services[v].Installed || f.Services[v].PID != 0 }) {
		return model.Problem{}
	}
	return model.Problemf("it already has the virtual IP %s, which quorate did not assign", vip).
		WithFix("release it in whatever manages it (keepalived, kube-vip), or choose another address in spec.loadBalancer.vip")
}

// leftOut returns why a host in the file is skipped although it has no obstacle, such as claiming another host's pod CIDR or machine ID.
func leftOut(g *goal.Goal, o *Observation, id model.HostID, f inspect.Facts) model.Problem {
	if why := g.LeftOut[id]; why.Exists() {
		return why
	}
	switch h, wanted := g.Hosts[id]; {
	case !wanted:
	case !h.Origin.Found():
		return duplicateMachineID(g, o, id, f, true)
	case h.Origin == model.FoundPods:
		_, left := onlyWorker(g, o, id, f)
		return left
	}
	return model.Problem{}
}

// NewMachineID is the command that gives a cloned machine its own ID. It also removes D-Bus's copy, from which the old ID would be
// restored.
const NewMachineID = "rm -f /etc/machine-id /var/lib/dbus/machine-id; systemd-machine-id-setup; reboot"

// duplicateMachineID finds another host with the same machine ID as a new one. setUp selects whether to search the hosts that are set up,
// or the other new ones. A host that is already set up is never blamed, since the other may have copied its ID.
func duplicateMachineID(g *goal.Goal, o *Observation, id model.HostID, f inspect.Facts, setUp bool) model.Problem {
	if f.Marker != "" || f.MachineID == "" {
		return model.Problem{}
	}
	for _, other := range o.IDs() {
		_, both := g.Hosts[other]
		of := o.Facts[other]
		if other == id || of.Err != nil || of.MachineID != f.MachineID || (of.Marker != "") != setUp {
			continue
		}
		if setUp || !both || before(g, other, id) {
			return model.Problemf("it has the same machine-id as %s", other).WithFix("generate a new one: %s", NewMachineID)
		}
	}
	return model.Problem{}
}

// before orders two new hosts to decide which keeps its machine ID. A control plane node wins, because a worker may have copied it.
func before(g *goal.Goal, a, b model.HostID) bool {
	worker := func(id model.HostID) int { return model.Ordinal(!g.Want.Hosts[id].Roles.Has(model.ControlPlane)) }
	return cmp.Or(worker(a)-worker(b), cmp.Compare(a, b)) < 0
}

// SameMachines returns the groups of set-up hosts that share a machine ID. They are clones, or one reports a false ID. That deserves a
// warning, but blocks nothing.
func (o *Observation) SameMachines() (sets [][]model.HostID) {
	by := map[string][]model.HostID{}
	for _, id := range o.IDs() {
		if f := o.Facts[id]; f.Err == nil && f.Marker != "" && f.MachineID != "" {
			by[f.MachineID] = append(by[f.MachineID], id)
		}
	}
	for _, at := range slices.Sorted(maps.Keys(by)) {
		if len(by[at]) > 1 {
			sets = append(sets, by[at])
		}
	}
	return sets
}

// wrongMachine detects a machine that was set up as a different host of the cluster, or whose name the cluster knows as another machine.
func wrongMachine(g *goal.Goal, o *Observation, id model.HostID, f inspect.Facts) model.Problem {
	if other := OtherHost(g, id, f); other != "" {
		h, _ := g.File.Host(string(id))
		return model.Problemf("the machine at %s is %s, not %s", h.Address, other, id).
			WithFix("correct the addresses of both in the file")
	}
	if f.MemberName != "" && f.MemberName != string(id) && !g.Layout.Origins.Cloned(model.Etcd) { // an adopted unit may use any name
		return model.Problemf("it was set up as %s, and a host cannot be renamed: restore the name %s in the file%s",
			f.MemberName, f.MemberName, orReplace(o, id, f, "as "+string(id)))
	}
	if old, other := o.API.Elsewhere[id]; other && f.Marker == "" {
		return model.Problemf("the cluster knows %s as the machine at %s, but this is a different machine: remove %s from the file "+
			"and apply to remove the old one (if that one is permanently gone, run `quorate forget %s`); then add it with its new "+
			"address and apply again", id, old, id, id)
	}
	return immovable(g, o, id, f)
}

// peerAddress returns the host part of a member's peer URL.
func peerAddress(m etcd.Member) string {
	if len(m.PeerURLs) == 0 {
		return ""
	}
	return etcd.HostOf(m.PeerURLs[0])
}

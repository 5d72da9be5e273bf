package goal

import (
	"cmp"
	"fmt"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/render/component"
)

// host computes the desired state of one host.
func (g *Goal) host(base component.Inputs, n topology.Node, seen HostTraits) (*Host, error) {
	in := base
	in.Layout = HostLayout(in.Layout, g.File.Spec.Adopted, n.Name)
	in.Self, in.CgroupV1, in.ResolvConf, in.StreamModule = n, seen.CgroupV1, seen.ResolvConf, seen.StreamModule
	in.Interface, in.Taken, in.Near, in.SELinux, in.OldHost = seen.Interface, seen.Taken, seen.Near, seen.SELinux, seen.OldHost
	if seen.ReadOnlyUsr {
		in.Layout.Commands = in.Layout.OptCommands
	}
	in.Layout.Kubelet.ClientPEM = cmp.Or(seen.KubeletClient, in.Layout.Kubelet.ClientPEM)
	of, _ := g.File.Host(n.Name)
	in.OwnRuntime, in.RuntimeDropIns = of.CRISocket != "", seen.RuntimeDropIns
	in.Layout, _ = in.Layout.WithRuntime(of.CRISocket)
	for _, v := range component.MadeByKubeadm { // dedicated etcd hosts have no kubelet, so their members are units
		in.Pods[v] = g.Layout.Origins[v].Pod() && component.Table[v].On(in) && (n.ControlPlane || n.Worker)
	}
	built := *g.Artifacts.For(of.CPUArch())
	in.BalancerSum = built.Binary(artifact.Balancer).SHA256
	in.ServesAPIPort, in.APIOffLoopback = seen.ServesAPIPort, seen.APIOffLoopback
	g.withCA(&in, seen.Certs)
	h := &Host{Node: n, Arch: of.CPUArch(), Built: built, Inputs: in, Origin: g.File.OriginOf(n.Name, seen.Blank)}
	origin := g.hostOriginOf(h)
	origin.prepare(g, h, seen)
	var err error
	h.Certs, err = pki.Leaves(n, pki.Inputs{LocalServer: h.localServer, Loopback6: g.Layout.Etcd.Local == layout.Loopback6,
		Layout: g.Layout.PKI, ControlPlanes: g.controlPlanes, Endpoint: base.Endpoint(),
		CertSANs: g.File.Spec.SANs(), ServiceCIDR: g.File.Spec.Network.ServiceCIDR, DNSDomain: g.File.Spec.Network.DNSDomain,
		Algorithm: g.File.Spec.PKI.KeyAlgorithm, Days: g.File.Spec.PKI.CertificateDays})
	if err != nil {
		return nil, err
	}
	for i, c := range h.Certs {
		h.Certs[i] = seen.Addresses.certify(h, c)
	}
	g.moving = g.moving || n.ControlPlane && len(seen.Addresses.Previous) > 0
	if err := g.services(h); err != nil {
		return nil, err
	}
	h.System, h.Binaries, h.needs = system(h.Inputs, seen.Listed), g.binaries(h.Inputs, built), h.packages(g.Layout)
	if in.Pods[model.APIServer] && in.Layout.CRIO {
		h.pinned = "quorate cannot upgrade static pods on CRI-O yet: it cannot detect when the new pod is running"
	}
	switch g.Layout.Origins[model.Etcd] {
	case model.FoundUnits:
		g.keepEtcdUnit(h, seen)
	case model.Elsewhere:
		h.leaveEtcdUnmanaged()
	}
	origin.complete(g, h, seen)
	for v := range model.NumComponents {
		h.Methods[v] = g.method(h, v)
	}
	seen.Addresses.extend(h, seen.Certs)
	if h.System.CloudInit = seen.CloudInit; seen.CloudInit {
		h.System.Files = append(h.System.Files, keepNames(in, h.System.HostsBlock)...)
	}
	return h, nil
}

// runs reports whether a host runs a component.
func (g *Goal) runs(h *Host, v model.Component) bool {
	return component.Table[v].On(h.Inputs) && g.File.Runs(h.Node.Name, v)
}

// services renders the services that run on a host, except those that keep their existing configuration.
func (g *Goal) services(h *Host) error {
	for _, v := range g.Cloned() {
		g.keep(h, v)
	}
	if h.Inputs.OwnRuntime {
		g.keep(h, model.Containerd)
	}
	for v := range model.NumComponents {
		if h.Services[v] != nil || !g.runs(h, v) {
			continue
		}
		svc, err := component.RendererOf(v, h.Inputs)(h.Inputs)
		if err != nil {
			return fmt.Errorf("render %s: %w", v, err)
		}
		if v != model.Containerd || !h.Inputs.PackagedRuntime {
			svc.Version = g.Artifacts.Versions.Of(v.String())
		}
		h.Services[v] = &svc
	}
	return nil
}

// Binary returns the command that runs a binary on a host.
func (g *Goal) Binary(id model.HostID, name string) string {
	if g.Host(id).Origin.Found() { // it is on the PATH
		return name
	}
	return g.Layout.Binary(name)
}

// Host returns the desired state of a host, which is empty if the host is not in the file.
func (g *Goal) Host(id model.HostID) *Host {
	if h, ok := g.Hosts[id]; ok {
		return h
	}
	return &Host{}
}

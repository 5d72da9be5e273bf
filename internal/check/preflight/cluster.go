package preflight

import (
	"context"
	"slices"
	"strconv"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step/addons"
	"quorate.dev/quorate/internal/render/addon"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/lists"
)

// Cluster holds the observed hosts of a cluster file, and the connections to them.
type Cluster struct {
	Seen     *observe.Observation
	Hosts    map[model.HostID]host.Host
	ImageNFT string // the nft version in kube-proxy's image, or "" if unknown
}

// Run checks the reachable hosts.
func (of Cluster) Run(ctx context.Context, measure bool) Report {
	g := of.Seen.Goal
	network := g.File.Spec.Network
	daemons, _ := addon.Daemons(g.Artifacts.Manifest) // planning reports a manifest that cannot be read
	plugin := Plugin{CNI: network.CNI, ProxyMode: network.ProxyMode, Daemons: daemons}.asObserved(of.Seen)
	plugin.otherRange = usesOtherRange(of.Seen, network.PodCIDR)
	return Run(ctx, of.targets(), Options{Layout: g.Layout, Measure: measure, Pods: network.PodCIDR, Plugin: plugin,
		Metrics: g.File.Spec.Addons.MetricsServer, Resolv: func(id model.HostID) string { return of.Seen.Facts[id].ResolvConf }})
}

// Before checks new hosts before a plan starts, and adds the blocking findings to the plan. Without new hosts, it runs the checks only if
// the plan waits for pods.
func (of Cluster) Before(ctx context.Context, p *plan.Plan, ignored []string, measure bool) (r Report, warnings finding.List) {
	if slices.ContainsFunc(of.targets(), func(t Target) bool { return t.New }) {
		r = of.Run(ctx, measure)
		for _, f := range r.Findings {
			if !f.Blocks(ignored) {
				warnings = append(warnings, f)
				continue
			}
			p.Blocked = append(p.Blocked, plan.Refused{Step: plan.About{Kind: "check", Host: model.HostID(f.Host), Title: "check the host"},
				Err: model.Problemf("%s", f.Problem).WithFix("%s, or pass --ignore-host-checks %s", f.Fix, f.Check)})
		}
		return r, warnings
	}
	if of.Seen.API.Err == nil && slices.ContainsFunc(p.Stages, func(st plan.Stage) bool {
		return slices.ContainsFunc(st.Steps, func(s plan.Step) bool { return addons.WaitsForPods(s.About()) })
	}) {
		r = of.Run(ctx, false)
	}
	return r, r.AffectingPods()
}

// AffectingPods returns the findings that may keep pods from becoming ready.
func (r Report) AffectingPods() finding.List {
	return lists.Where(r.Findings, affectsPods)
}

// Blockers returns the host problems that block a plan, or that make it skip a host.
func Blockers(ob *observe.Observation) (out finding.List) {
	for _, id := range ob.IDs() {
		h := ob.Have.Hosts[id]
		if what := h.Obstacle.Or(""); what != "" {
			out = append(out, finding.Finding{Host: string(id), Check: "plan", Level: finding.Error, Problem: what})
		}
		if u := ob.Goal.Want.Hosts[id].UnusableImage; u.NeededBy(h) {
			out = append(out, finding.Finding{Host: string(id), Check: "plan", Level: finding.Error, Problem: u.Problem, Fix: u.Fix})
		}
		if h.LeftOut != "" {
			out = append(out, finding.Finding{Host: string(id), Check: "plan", Level: finding.Warning, Problem: h.LeftOut})
		}
	}
	return out
}

func (of Cluster) targets() (out []Target) {
	ob, file := of.Seen, of.Seen.Goal.File
	lb, port := file.Spec.LoadBalancer, file.EndpointPort()
	_, plugins := file.Spec.KubeletConfiguration["volumePluginDir"]
	for _, h := range file.SSHHosts() {
		id := model.HostID(h.Name)
		f, to := ob.Facts[id], ob.Goal.Hosts[id]
		own := !to.Origin.Found()
		c := Target{ID: id, Host: of.Hosts[id], Roles: ob.Goal.Want.Hosts[id].Roles &^ model.NoNode, Address: to.Node.Address,
			VRRP: to.Inputs.Holds(), OwnPlugins: plugins, MountsPlugins: to.Inputs.MountsVolumePlugins(),
			New: f.Err == nil && f.Marker == "" && own, Images: to.Inputs.Layout.Containerd.Root,
			EtcdQuota: component.EtcdQuota(to.Inputs), Lacks: ob.Have.Hosts[id].Packages.Or(model.Set[string]{}).List()}
		if c.Roles.Node() && own && file.Spec.Network.ProxyMode == "nftables" {
			if c.Nftables = true; slices.Contains(to.Images, to.Inputs.ImageKubeProxy) {
				c.ImageNFT, c.ImageVersion = of.ImageNFT, ob.Goal.Artifacts.Versions.Kubernetes
			}
		}
		c.GetsBinaries = !own && len(to.Binaries) > 0
		c.IPVS = c.Roles.Node() && c.New && file.Spec.Network.ProxyMode == "ipvs"
		if c.VRRP || lb.OnEveryHost() && to.Node.ControlPlane {
			c.EndpointPort = strconv.Itoa(port)
		}
		if c.VRRP && lb.Kind == spec.HAProxyBalancer {
			c.PeerPort = strconv.Itoa(lb.HAProxy.StatsPort)
		}
		for v, dir := range map[model.Component]string{model.Kubelet: ob.Goal.Layout.Kubelet.Root, model.Etcd: ob.Goal.Layout.Etcd.Data} {
			if s := to.Services[v]; s != nil && !s.IsPod() && s.Unit != "" {
				c.StateDirs = append(c.StateDirs, dir)
			}
		}
		if f.Err != nil {
			c.Away = f.Err.Error()
		}
		c.Pods, c.Translated = podsOf(ob.Goal, to, c), !slices.Contains(f.Addresses, h.Address) || file.HostSSH(h).Jump != ""
		c.Tunnelled = to.Inputs.Tunnelled
		for v, s := range to.Services {
			if s != nil {
				c.Ports = append(c.Ports, ob.Goal.Layout.Ports(model.Component(v))...)
			}
		}
		out = append(out, c)
	}
	return out
}

// podsOf returns what quorate sets up for a host's pods.
func podsOf(g *goal.Goal, h *goal.Host, t Target) (p Pods) {
	if !t.Roles.Node() {
		return p
	}
	if g.Bridged() {
		p.Network, p.Share = ipv4(g.File.Spec.Network.PodCIDR), ipv4(h.Node.PodCIDR+","+h.Node.SecondPodCIDR)
	}
	_, another := g.File.Spec.KubeletConfiguration["resolvConf"]
	p.DNS = !g.File.Spec.Addons.OwnDNS && !another
	return p
}

// ipv4 returns the IPv4 CIDR in a list, or "". Only IPv4 is checked for leftovers of other pod networks.
func ipv4(ranges string) string {
	for _, p := range spec.Ranges(ranges) {
		if p.Addr().Is4() {
			return p.String()
		}
	}
	return ""
}

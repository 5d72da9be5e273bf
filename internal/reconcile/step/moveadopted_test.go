package step_test

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step"
	"quorate.dev/quorate/internal/reconcile/step/steptest"
	"quorate.dev/quorate/internal/util/lists"
)

const three, everybody = "cp1 cp2 cp3", "cp1 cp2 cp3 w1"

var adoptedMoves = []moveCase{
	{name: "etcd-unit-only", cps: "cp1", moved: "cp1", ways: steptest.KubeadmFixed, adopted: true, layout: withEtcdUnit},
	{name: "etcd-unit-one", cps: three, moved: "cp2", ways: steptest.KubeadmOutside, adopted: true, layout: withProxies},
	{name: "etcd-unit-two", cps: three, moved: "cp2 cp3", ways: steptest.KubeadmOutside, adopted: true, layout: withProxies},
	{name: "etcd-unit-all", cps: three, moved: everybody, ways: steptest.KubeadmOutside, adopted: true, layout: withProxies},
	{name: "unmanaged-etcd-one", cps: three, moved: "cp2", ways: steptest.KubeadmOutside, adopted: true, layout: withUnmanagedEtcd},
	{name: "unmanaged-etcd-all", cps: three, moved: everybody, ways: steptest.KubeadmOutside, adopted: true, layout: withUnmanagedEtcd},
	{name: "units-one", cps: three, moved: "cp2", layout: withUnits},
	{name: "units-all", cps: three, moved: everybody, layout: withUnits},
	{name: "adopted-in-turn", cps: three, moved: everybody, ways: steptest.KubeadmOutside, adopted: true, both: true, risk: plan.Exposed},
	{name: "etcd-unit-in-turn", cps: three, moved: everybody, ways: steptest.KubeadmOutside, adopted: true, layout: withProxies, both: true,
		risk: plan.Exposed},
	{name: "units-in-turn", cps: three, moved: everybody, layout: withUnits, both: true, risk: plan.Exposed},
	{name: "endpoint", cps: "cp1", moved: "cp1", ways: steptest.KubeadmFixed, adopted: true, layout: withAddressAsEndpoint, risk: plan.Outage},
}

var asFound = model.ComponentState{Disk: model.Is(service.AsFound), Running: model.Is(service.AsFound)}

// withEtcdUnit replaces etcd's static pods with units, which the API servers reach at the hosts' addresses.
func withEtcdUnit(have, want *model.Cluster) {
	members := model.Is(model.Route{Kind: model.EachDirectly, Backends: model.SetOf(want.Critical()...)})
	for _, c := range []*model.Cluster{have, want} {
		c.Origins[model.Etcd] = model.FoundUnits
		for _, id := range c.Critical() {
			c.Edit(id, func(h *model.Host) { h.Components[model.Etcd], h.EtcdVia = asFound, members })
		}
	}
	if !waiting(have) {
		have.Addons["kubeadm"] = model.Valid(model.Older).Because("lacks the current etcd members")
	}
	listPrevious(have)
}

// withProxies also gives the worker a proxy on its loopback.
func withProxies(have, want *model.Cluster) {
	for _, c := range []*model.Cluster{have, want} {
		c.Edit("w1", func(h *model.Host) {
			h.Components[model.Nginx], h.Backends = asFound, model.Is(model.SetOf(want.Critical()...))
			h.Via = model.Is(model.Route{Kind: model.LocalBalancer})
		})
	}
	withEtcdUnit(have, want)
}

func withUnmanagedEtcd(have, want *model.Cluster) {
	*have, *want = elsewhere(*have), elsewhere(*want)
	for _, id := range steptest.Hosts(everybody).List() {
		have.Edit(id, func(h *model.Host) { h.StaleAddresses, h.Move.OldPeerURL = true, false })
	}
}

func withUnits(have, want *model.Cluster) {
	*have, *want = steptest.Handmade(*have, *want)
	for _, id := range have.IDs() {
		want.Edit(id, func(h *model.Host) { h.InterimCerts = false })
		have.Edit(id, func(h *model.Host) {
			if h.Move.Active() {
				h.Certs = model.Invalid("certificates")
			}
		})
	}
	listPrevious(have)
}

func withAddressAsEndpoint(have, want *model.Cluster) {
	old, url := model.Is("https://198.51.100.1:6443"), want.Published.ClusterInfo
	have.Published = model.Published{ClusterInfo: old, KubeProxy: old, KubeadmConfig: old}
	want.Published.KubeadmConfig, want.Published.Former = url, model.SetOf(old.Or(""))
	have.Edit("w1", func(h *model.Host) { h.StaleAddresses, h.ProxyServer = true, model.Is("198.51.100.1:6443") })
}

func waiting(c *model.Cluster) bool { return c.Hosts["cp1"].Move.Waiting() }

// followAll makes every hosts file and every list of servers follow the hosts that are waiting to move.
func followAll(c *model.Cluster) {
	servers, proxies := model.SetOf(c.Critical()...), lists.Where(c.IDs(), func(id model.HostID) bool { return c.At(id).Runs(model.Nginx) })
	_, kubeadm := c.Addons["kubeadm"]
	for _, id := range c.IDs() {
		f := model.Followers{Files: model.SetOf(c.IDs()...).Without(model.SetOf(id))}
		if others := servers.Without(model.SetOf(id)); servers.Has(id) {
			f.APIServers, f.Members, f.Proxies, f.Kubeadm = others, others, model.SetOf(proxies...), kubeadm
			f.Published = kubeadm && id == "cp1"
		}
		c.Edit(id, func(h *model.Host) { h.Move.Followers = f })
	}
}

// listPrevious puts the previous addresses into every hosts file, and into every list of servers.
func listPrevious(c *model.Cluster) {
	if waiting(c) {
		followAll(c)
		return
	}
	previous := func(ids model.HostSet) (out model.HostSet) {
		for _, id := range ids.List() {
			if from := c.Hosts[id].Move.From; !from.IsEmpty() {
				id = model.HostID(from.String())
			}
			out = out.With(id)
		}
		return out
	}
	outdated := model.Is("outdated").Because("it lists a previous address")
	for _, id := range c.IDs() {
		c.Edit(id, func(h *model.Host) {
			if h.StaleAddresses = true; h.Runs(model.Nginx) {
				h.Backends = model.Is(previous(h.Backends.Or(model.HostSet{})))
				h.Components[model.Nginx].Disk, h.Components[model.Nginx].Running = outdated, outdated
			}
			if h.Runs(model.APIServer) {
				h.EtcdVia = model.Is(model.Route{Kind: model.EachDirectly, Backends: previous(h.EtcdServers())})
				h.Components[model.APIServer].Disk, h.Components[model.APIServer].Running = outdated, outdated
				h.Components[model.Etcd].Disk = outdated
			}
			if h.Move.OldPeerURL { // even a single member is reached at the host's address
				h.Etcd.Healthy, h.Ready = model.Is(false), model.Is(false)
			}
		})
	}
}

// The record of a move outlasts a host that is down, which would otherwise never learn the new address. Pods do not wait for that.
func TestMoveWaitsForAnAdoptedWorker(t *testing.T) {
	have, want := adoptedMoves[0].states()
	p := plan.Make(observed(have, "w1"), want, step.Rules())
	m := p.Last().Hosts["cp1"].Move
	if !m.NetworkRestarted || len(p.Blocked) > 0 || !strings.Contains(p.Text(), "blocks: cp1: finish moving") {
		t.Errorf("%+v\n%s", m, p.Text())
	}
}

// A search that has failed keeps the move open, and is not reported as a finding.
func TestFailedSearchKeepsAMoveOpen(t *testing.T) {
	have, want := adoptedMoves[0].states()
	have = plan.Make(observed(have), want, step.Rules()).Last().Clone()
	have.Edit("cp1", func(h *model.Host) { h.Move = model.Move{From: model.SetOf("198.51.100.1"), Gone: true, Begun: true} })
	have.Edit("w1", func(h *model.Host) { h.StaleAddresses, h.SearchFailed = true, "timed out" })
	p := plan.Make(have, want, step.Rules())
	finish, _ := lists.Find(step.Rules()[1](have, want), func(s plan.Step) bool { return s.About().Kind == "finish-move" })
	if err := finish.Need(have); err == nil || !strings.Contains(err.Error(), "on w1 failed: timed out") ||
		!strings.Contains(p.Text(), "the search failed (timed out)") {
		t.Errorf("%v\n%s", err, p.Text())
	}
}

// When most members have moved, there may be no member list to show that the one that stays is a voter.
func TestMoveWithoutAMemberList(t *testing.T) {
	m, _ := lists.Find(adoptedMoves, func(m moveCase) bool { return m.name == "etcd-unit-two" })
	have, want := m.states()
	have = observed(have)
	for _, id := range have.Critical() {
		have.Edit(id, func(h *model.Host) {
			h.Etcd.Member, h.Etcd.Healthy = model.Unknown[model.Member]("no etcd member responds"), model.Is(false)
		})
	}
	if p := plan.Make(have, want, step.Rules()); len(p.Blocked)+len(p.Deferred) > 0 {
		t.Error(p.Text())
	}
}

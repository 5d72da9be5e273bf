package goal

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/lists"
)

// withNodes returns the cluster file with quorate-lb, a pod network, and workers up to the given number of nodes.
func withNodes(nodes int, cni string) string {
	text := strings.Replace(clusterFile, "loadBalancer: {kind: nginx}", "network: {cni: "+cni+"}", 1)
	for i := 2; i <= nodes-3; i++ {
		text += fmt.Sprintf("    - {name: w%d, address: 192.0.2.%d, roles: [worker]}\n", i, 20+i)
	}
	return text
}

// contents returns the digest of every file and certificate of a host, by path.
func contents(h *Host) map[string]string {
	all := h.System.Sums()
	for _, c := range h.Certs {
		all[c.Path] = c.Spec()
	}
	for _, s := range h.Services {
		if s == nil {
			continue
		}
		all[s.Path()] = s.Unit // without the stamp, which only follows the other files
		for _, f := range s.Files {
			all[f.Path] = host.Sum(f.Content)
		}
	}
	return all
}

func TestWhatOtherHostsGetWhenAWorkerJoins(t *testing.T) {
	for _, c := range []struct {
		nodes                     int
		cni, controlPlane, worker string
	}{
		{4, "none", "/etc/hosts", ""},
		{199, "none", "/etc/hosts", ""},
		{199, "bridge", "/etc/hosts /etc/quorate/routes", "/etc/quorate/routes"},
		// Every 50 nodes the check interval grows, to limit the load on the API servers.
		{200, "none", "/etc/hosts /etc/quorate/lb.yaml", "/etc/quorate/lb.yaml"},
	} {
		before, after := build(t, withNodes(c.nodes, c.cni), nil), build(t, withNodes(c.nodes+1, c.cni), nil)
		for id, h := range before.Hosts {
			old, now := contents(h), contents(after.Hosts[id])
			changed := lists.Where(slices.Sorted(maps.Keys(now)), func(path string) bool { return old[path] != now[path] })
			want := c.worker
			if h.Node.ControlPlane {
				want = c.controlPlane
			}
			if got := strings.Join(changed, " "); got != want || len(old) != len(now) {
				t.Fatalf("%d nodes, cni %s: %s gets %q, want %q", c.nodes, c.cni, id, got, want)
			}
			for v, s := range h.Services {
				if s != nil && !s.Reload && s.Stamp() != after.Hosts[id].Services[v].Stamp() {
					t.Fatalf("%d nodes, cni %s: %s restarts %s", c.nodes, c.cni, id, s.Name)
				}
			}
		}
	}
}

// A worker whose hosts file already lists every node keeps those names.
func TestWorkersKeepTheNamesThatTheyHave(t *testing.T) {
	block := func(nodes int, has string) string {
		return build(t, withNodes(nodes, "none"), map[model.HostID]HostTraits{"w1": {Listed: topology.Names(has)}}).Hosts["w1"].System.HostsBlock
	}
	all := build(t, withNodes(6, "none"), nil).Hosts["cp1"].System.HostsBlock
	if !strings.Contains(all, " w3\n") || block(6, all) != all || block(7, all) != all {
		t.Errorf("the block changes from\n%sto\n%s", all, block(7, all))
	}
	if got := block(5, all); strings.Contains(got, " w3\n") || !strings.Contains(got, " w2\n") {
		t.Errorf("after w3 was removed:\n%s", got)
	}
}

func TestSamePodCIDRs(t *testing.T) {
	type traits = map[model.HostID]HostTraits
	g := build(t, withNodes(4, "bridge"), traits{"w1": {PodCIDR: "10.244.9.0/24"}})
	own := HostTraits{PodCIDR: "10.244.9.0/24", NodePodCIDR: "10.244.9.0/24"}
	for name, c := range map[string]struct {
		seen traits
		same bool
	}{
		"the Node agrees":      {traits{"w1": own}, true},
		"the Node has another": {traits{"w1": {PodCIDR: "10.244.9.0/24", NodePodCIDR: "10.244.8.0/24"}}, false},
		"another host claims":  {traits{"w1": own, "cp3": {PodCIDR: "10.244.9.0/24"}}, false},
		"a host leaves":        {traits{"w1": own, "old": {PodCIDR: "10.244.7.0/24", Address: "192.0.2.99"}}, false},
	} {
		if got := g.SamePodCIDRs(c.seen); got != c.same {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

package replay

import (
	"fmt"
	"maps"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"quorate.dev/quorate/internal/check/podnetwork"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/util/testenv"
	"quorate.dev/quorate/test/fleet"
)

// workers returns the lines of a cluster file for the workers with some numbers.
func workers(first, last int) string {
	var lines strings.Builder
	for i := first; i <= last; i++ {
		fmt.Fprintf(&lines, "    - {name: w%d, address: 10.77.1.%d, roles: [worker]}\n", i, 48+i)
	}
	return lines.String()
}

// grown returns the healthy cluster as if workers had been added until it has some number of hosts.
func grown(t *testing.T, hosts int) (recording, snapshot) {
	r := read(t)
	s := r.Snapshots["healthy"].rekeyed(t)
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(s.At))
		ob := r.observe(t, s, "")
		r.File += workers(2, hosts-3)
		file, _ := r.load(t, r.File)
		large, err := fleet.Goal(ob, file, "w1")
		testenv.Check(t, err)
		recorded, nodes := maps.Clone(s.Hosts), maps.Clone(s.API.Nodes)
		for id, to := range large.Hosts {
			from := id
			if _, real := recorded[id]; !real {
				from = "w1"
			}
			response, err := fleet.Response(recorded[from].Inspect).Adapt(ob.Goal.Hosts[from], to, *ob.Shared, s.At.Add(-time.Hour))
			testenv.Check(t, err)
			node := nodes[from]
			node.Name, node.Address, node.PodCIDR = to.Node.Name, to.Node.Address, to.Node.PodCIDR
			s.Hosts[id], s.API.Nodes[id] = responses{Inspect: response}, node
		}
		s.API.Addons[goal.ClusterAddon] = model.Installed{Digest: host.Sum(large.Applied())[:16], Valid: true}
		testenv.Check(t, s.API.CompareKept(file, large.Applied(), nil))
	})
	return r, s
}

// planOf observes and plans a snapshot at the time of its recording.
func planOf(t *testing.T, r recording, s snapshot, added string) (o outcome) {
	t.Setenv("KUBECONFIG", os.DevNull)
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(s.At))
		o = judge(r.observe(t, s, added))
	})
	return o
}

func TestTwoHundredHosts(t *testing.T) {
	r, s := grown(t, 200)
	o := planOf(t, r, s, "")
	if !o.plan.Empty() || !o.status.Healthy {
		t.Fatalf("%s\n%s", o.plan.Text(), o.status.Text())
	}
	// The check interval is 5 ms per node, and the timeout 500 ms.
	expect(t, "failover", strings.Contains(o.status.Text(), "fail over in about 1.5 s (builtin, checks every 1 s)"), "true")
}

func TestUnverifiedNodeIsPending(t *testing.T) {
	r := read(t)
	s := r.Snapshots["healthy"].rekeyed(t)
	s.Hosts["w1"].Inspect["pods-unverified"] = "yes\n"
	ob := r.observe(t, s, "")
	expect(t, "pending", podnetwork.Pending(ob, podnetwork.Nodes(ob)), "[w1]")
}

func TestRoutesAreReloadedWhenAWorkerJoins(t *testing.T) {
	r, s := grown(t, 6)
	s.Hosts["w4"] = responses{Err: "no route to host"}
	if text := planOf(t, r, s, workers(4, 4)).plan.Text(); !strings.Contains(text, "reload pod-network") || strings.Contains(text, "restart") {
		t.Error(text)
	}
}

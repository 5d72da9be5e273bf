package main

import (
	"context"
	"errors"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/ops/drill"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/test/benchlab"
	"quorate.dev/quorate/test/podclient"
)

// fault is a drill. With ports, the lab blocks only those instead of all packets. Without a drill, it is a planned restart.
type fault struct {
	name, title, drill, ports string
	target                    bool // pods have a target for it, so it is repeated
}

var faults = []fault{
	{"cut", "all packets dropped", "cut", "", true},
	{"power", "powered off", "power-off", "", false},
	{"hang-apiserver", "API server hung", "hang-apiserver", "", true},
	{"hang-etcd", "etcd hung", "hang-etcd", "", false},
	{"etcd-ports", "etcd ports blocked", "cut", "2379-2380", false},
	{"api-port", "port 6443 blocked", "cut", "6443", false},
	{"kill-balancer", "load balancer killed", "kill-balancer", "", false},
	{"hang-balancer", "load balancer hung", "hang-balancer", "", false},
	{"restart", "API servers restarted by apply", "", "", false},
}

// everyServer is the victim of a planned restart.
const everyServer = "all"

// trial is one run of a fault on the etcd leader or a follower.
type trial struct {
	fault
	victim string
	run    int
}

// routes returns the routes that a drill does not probe by itself.
func (c *cluster) routes(faults []drill.Fault) []drill.Route {
	survivor := c.drills.Hosts[model.HostID(lists.Without(controlPlanes, []string{string(faults[0].Host)})[0])]
	worker, local := c.drills.Hosts["w1"], "127.0.0.1:"+c.kind.port
	routes := []drill.Route{
		{Name: controlPlaneLB, From: survivor, Address: local, Servers: len(controlPlanes)},
		{Name: direct, From: survivor, Address: "127.0.0.1:6443", Servers: 1},
		{Name: pods, From: podHost{worker, c.pod}, Address: serviceAddress, Servers: len(controlPlanes)},
	}
	if c.kind.workerLB != endpoint {
		routes = append(routes, drill.Route{Name: c.kind.workerLB, From: worker, Address: local, Servers: len(controlPlanes)})
	}
	return routes
}

// run runs the trial's drill, which returns when the cluster is healthy again. Each of the drill's probes becomes a row.
func (c *cluster) run(ctx context.Context, t trial) (result, error) {
	benchlab.Logf("%s: %s (%s)", c.kind.name, t.title, t.victim)
	if t.drill == "" {
		return c.restart(ctx, t)
	}
	var clients podclient.Clients
	defer clients.Stop()
	c.drills.Say = benchlab.Logf
	c.drills.Benchmark = &drill.Benchmark{Prepare: func(faults []drill.Fault) ([]drill.Route, error) {
		return c.routes(faults), clients.Start(ctx, c.pod, string(faults[0].Host))
	}}
	if t.ports != "" {
		c.drills.Say = func(string, ...any) {} // it would report that all packets are dropped
		c.drills.Benchmark.Hold = func(ctx context.Context, host model.HostID, made func()) error {
			if err := c.CutPorts(ctx, string(host), t.ports); err != nil {
				return err
			}
			made()
			<-ctx.Done()
			return c.Heal(context.WithoutCancel(ctx), string(host))
		}
	}
	d, err := c.drills.Run(ctx, t.drill+"@"+t.victim)
	if err != nil {
		return result{}, err
	}
	r := result{Kind: c.kind.name, Fault: t.title, Victim: t.victim, Run: t.run, Held: d.Held.Duration().Seconds()}
	undone := d.At.Add(d.Held.Duration())
	for _, s := range d.Series {
		path, client, _ := strings.Cut(s.Name, ", ")
		if path == c.kind.workerLB {
			path = workerLB
		}
		r.Rows = append(r.Rows, rowOf(path, client, s, d.At, undone))
	}
	if err := r.addPod(clients, d.At, undone); err != nil {
		return r, err
	}
	r.NotReady, err = c.notReady(ctx, d)
	return r, err
}

// notReady returns the nodes without a fault that are not Ready, or whose readiness has changed since the drill began.
func (c *cluster) notReady(ctx context.Context, d drill.Drill) (out []string, err error) {
	ob, err := c.drills.Engine.Observe(ctx)
	if err != nil {
		return nil, err
	}
	api := c.drills.Engine.AnyAPI(ctx, ob)
	if api == nil {
		return nil, errors.New("no API server could be queried")
	}
	nodes, err := kubeapi.List[corev1.Node](ctx, api.Raw, "/api/v1/nodes", nil, nil)
	for _, n := range nodes {
		if !d.Hits(model.HostID(n.Name)) && !slices.ContainsFunc(n.Status.Conditions, func(is corev1.NodeCondition) bool {
			return is.Type == corev1.NodeReady && is.Status == corev1.ConditionTrue && !is.LastTransitionTime.After(d.At)
		}) {
			out = append(out, n.Name)
		}
	}
	return out, err
}

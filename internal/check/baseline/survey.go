package baseline

import (
	"context"
	"maps"
	"path"
	"slices"
	"sync"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/util/lists"
)

// podsName stands for all workloads if pods or nodes cannot be listed.
const podsName = "pods"

// results has, by name, what is wrong with something, or "" if it works.
type results map[string]string

func (r results) working() []string {
	return lists.Where(slices.Sorted(maps.Keys(r)), func(name string) bool { return r[name] == "" })
}

func (r results) problems(on model.HostID) (found []Problem) {
	for _, name := range slices.Sorted(maps.Keys(r)) {
		if r[name] != "" {
			found = append(found, Problem{Name: name, Host: on, Evidence: r[name]})
		}
	}
	return found
}

// probe is one source of results.
type probe struct {
	name      string
	host      model.HostID // "" if it concerns the whole cluster
	announces bool         // neither the plan nor status shows its problems
	needsPods bool         // as in Problem
	run       func() (results, error)

	results results
	err     error
}

func (p probe) key() string { return path.Join(p.name, string(p.host)) }

// survey is the state of everything that a baseline compares.
type survey struct {
	api     *kubeapi.Client
	cluster cluster
	err     error // why api and cluster are unknown
	probes  []probe
}

// survey runs all probes at once. After the stage, it skips those that found nothing working before it.
func (c *Checker) survey(ctx context.Context, ob *observe.Observation, b *Baseline, before bool) (s survey) {
	s.api, s.err = c.Engine.APIOn(ctx, ob, b.Hosts[0]) // its own API server, if it has one, because the others hide a fault in it
	if s.err != nil {
		return s
	}
	s.probes = lists.Where(c.probes(ctx, ob, s.api, b, before), func(p probe) bool { return before || len(b.Working[p.key()]) > 0 })

	var wg sync.WaitGroup
	wg.Go(func() { s.cluster, s.err = readCluster(ctx, s.api) })
	host.Each(s.probes, func(i int, p probe) { s.probes[i].results, s.probes[i].err = p.run() })
	wg.Wait()

	s.cluster.leaving = b.Leaving
	s.probes = append(s.probes, probe{name: "nodes", results: s.cluster.conditions(lists.Without(b.Changed, s.cluster.leaving))})
	return s
}

func (c *Checker) probes(ctx context.Context, ob *observe.Observation, api *kubeapi.Client, b *Baseline, before bool) []probe {
	all := []probe{
		{name: "apiservices", needsPods: true, run: func() (results, error) { return apiServices(ctx, api.Raw) }},
		{name: "webhooks", needsPods: true, run: func() (results, error) { return webhooks(ctx, api.Raw) }},
	}
	if !before || slices.ContainsFunc(b.Hosts, ob.Have.IsCritical) {
		all = append(all, probe{name: "controllers", announces: true, run: func() (results, error) {
			return c.tryControllers(ctx, api, ob.Goal.Base.ImagePause, before)
		}})
	}

	server := sync.OnceValues(func() (string, error) { return dnsServer(ctx, api.Raw) })
	for _, id := range lists.Without(clients(ob, b.Hosts), b.Leaving) {
		all = append(all,
			probe{name: dnsName, host: id, needsPods: true, announces: true, run: func() (results, error) {
				return tryDNS(ctx, c.host(ob, id), server, ob.Goal.File.Spec.Network.DNSDomain)
			}},
			probe{name: endpointName, host: id, run: func() (results, error) { return c.tryEndpoint(ctx, ob, id) }})
	}

	if c.HostServices {
		for _, id := range b.Hosts {
			p := probe{name: "host", host: id}
			p.run = func() (results, error) { return inspectHost(ctx, c.host(ob, id), b.Working[p.key()]) }
			all = append(all, p)
		}
	}
	return all
}

// clients returns the nodes to send requests from: those of the stage, and one other.
func clients(ob *observe.Observation, stage []model.HostID) []model.HostID {
	nodes := lists.Where(ob.LoggedIn(), func(id model.HostID) bool {
		h := ob.Have.Hosts[id]
		return h.Roles.Node() && h.Node.Ready.Is(true)
	})
	others := lists.Without(nodes, stage)
	return lists.Without(nodes, others[min(1, len(others)):])
}

// Leaves reports whether a host is being removed from the cluster, or has been. One that loses a role is removed, and joins again.
func Leaves(ob *observe.Observation, id model.HostID) bool {
	have, want := ob.Have.Hosts[id], ob.Goal.Want.Hosts[id]
	return !have.Unlisted && (want.Roles == 0 || precond.Demoted(&have, &want))
}

func (c *Checker) host(ob *observe.Observation, id model.HostID) host.Host {
	return c.Engine.EnvOn(ob, id).Host
}

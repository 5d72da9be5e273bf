package baseline

import (
	"context"
	"maps"
	"path"
	"slices"
	"sync"

	"quorate.dev/quorate/internal/check/podnetwork"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/spec"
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
	brief     bool         // one lost packet can make it time out
	run       func() (results, error)

	results results
	err     error
}

func (p probe) key() string { return path.Join(p.name, string(p.host)) }

// try repeats a brief probe that fails before the stage, because it would not be compared afterwards.
func (p probe) try(before bool) (results, error) {
	found, err := p.run()
	failed := err != nil || len(found.problems(p.host)) > 0
	if before && p.brief && failed {
		return p.run()
	}
	return found, err
}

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
	read := sync.OnceValues(func() (cluster, error) { return readCluster(ctx, s.api) })
	all := slices.Concat(c.clusterProbes(ctx, ob, s.api, b, before), c.nodeProbes(ctx, ob, s.api, b, before),
		c.electionProbes(ctx, ob, b, before), c.hostProbes(ctx, ob, s.api, b, read))
	s.probes = lists.Where(all, func(p probe) bool { return before || len(b.Working[p.key()]) > 0 })

	var wg sync.WaitGroup
	wg.Go(func() { s.cluster, s.err = read() })
	host.Each(s.probes, func(i int, p probe) { s.probes[i].results, s.probes[i].err = p.try(before) })
	wg.Wait()

	s.cluster.leaving = b.Leaving
	s.probes = append(s.probes, probe{name: "nodes", results: s.cluster.conditions(lists.Without(b.Changed, s.cluster.leaving))})
	return s
}

// clusterProbes use the API.
func (c *Checker) clusterProbes(ctx context.Context, ob *observe.Observation, api *kubeapi.Client, b *Baseline, before bool) []probe {
	all := []probe{
		{name: "apiservices", needsPods: true, run: func() (results, error) { return apiServices(ctx, api.Raw) }},
		{name: "webhooks", needsPods: true, run: func() (results, error) { return webhooks(ctx, api.Raw) }},
	}
	if !before || slices.ContainsFunc(b.Hosts, ob.Have.IsCritical) {
		all = append(all, probe{name: "controllers", announces: true, run: func() (results, error) {
			return c.tryControllers(ctx, api, ob.Goal.Base.ImagePause, before)
		}})
	}
	if id := b.Hosts[0]; ob.Have.Hosts[id].Roles.Has(model.ControlPlane) && !slices.Contains(b.Leaving, id) {
		all = append(all, probe{name: tokensName, announces: true, run: func() (results, error) { return c.tryToken(ctx, ob, api, b) }})
	}
	return all
}

// nodeProbes send requests from and to the stage's hosts, and another one.
func (c *Checker) nodeProbes(ctx context.Context, ob *observe.Observation, api *kubeapi.Client, b *Baseline, before bool) (all []probe) {
	service := sync.OnceValues(func() (string, error) { return dnsService(ctx, api.Raw) })
	for _, id := range lists.Without(clients(ob, b.Hosts), b.Leaving) {
		settings := sync.OnceValues(func() (*kubeapi.KubeletDNS, error) {
			own, err := kubeapi.ReadKubeletDNS(ctx, api.Raw, string(id))
			if err != nil && before { // an API server drops the first connection for which it loads a renewed client certificate
				return kubeapi.ReadKubeletDNS(ctx, api.Raw, string(id))
			}
			return own, err
		})
		kubelet := probe{name: kubeletName, host: id, needsPods: true, announces: true, run: func() (results, error) {
			_, err := settings()
			return kubeletResults(err), nil
		}}

		all = append(all, kubelet,
			probe{name: dnsName, host: id, needsPods: true, announces: true, brief: true, run: func() (results, error) {
				server, err := service()
				if server == "" {
					return nil, err
				}
				var own *kubeapi.KubeletDNS
				if before || len(b.Working[kubelet.key()]) > 0 { // query the same server as before
					own, _ = settings() // the other probe reports the error
				}
				return tryDNS(ctx, c.host(ob, id), own, server, ob.Goal.File.Spec.Network.DNSDomain)
			}},
			probe{name: endpointName, host: id, brief: true, run: func() (results, error) { return c.tryEndpoint(ctx, ob, id) }})
	}

	ids := peers(ob, b)
	for _, id := range ids {
		all = append(all, probe{name: "connections", host: id, announces: true, brief: true, run: func() (results, error) {
			return tryConnections(ctx, c.host(ob, id), connections(ob, id, ids))
		}})
	}
	return all
}

// hostProbes check what only a script or a reboot disturbs.
func (c *Checker) hostProbes(ctx context.Context, ob *observe.Observation, api *kubeapi.Client, b *Baseline,
	read func() (cluster, error)) (all []probe) {
	if !c.HostServices {
		return nil
	}
	for _, id := range b.Hosts {
		p := probe{name: "host", host: id}
		p.run = func() (results, error) { return inspectHost(ctx, c.host(ob, id), b.Working[p.key()]) }
		all = append(all, p)
	}

	// A roll requires any other pod network to work. Of one that was set up by hand, only the time before the stage tells what to expect.
	nodes := lists.Where(b.Hosts, func(id model.HostID) bool { return ob.Have.Hosts[id].Roles.Node() })
	if c.PodNetwork && len(nodes) > 0 && ob.Goal.File.Spec.Network.CNI == spec.CNINone {
		all = append(all, probe{name: podnetwork.Check, needsPods: true, announces: true, run: func() (results, error) {
			if now, err := read(); err != nil || now.hasPlugin {
				return nil, err
			}
			return c.tryPodNetwork(ctx, ob, api, nodes)
		}})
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

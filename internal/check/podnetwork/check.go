package podnetwork

import (
	"context"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/plain"
)

// Check is the name of this check in findings, and in --ignore-host-checks.
const Check = "pod-network"

// Cluster is an observed cluster, and the connections to it.
type Cluster struct {
	Seen  *observe.Observation
	Hosts map[model.HostID]host.Host
	API   *kubeapi.Client
	Pods  kubeapi.PodList // optional: all pods, if other checks need them too
}

// Result is what the check found on one node.
type Result struct {
	Node model.HostID
	// Problems lists causes first. Errors fail apply; warnings are faults that no change to the node would repair.
	Problems finding.List
	// Unknown lists the checks that were inconclusive, and Skipped those that cannot be run on this cluster.
	Unknown, Skipped []string
	// Losses has the details of the problems that are failed requests.
	Losses []Loss

	permanent   bool // waiting cannot help
	starting    bool // the node or its test pod is not ready yet
	pulling     bool // a pod that the network needs is waiting for its image
	unreachable bool // the host could not be queried
}

// Loss is a failed request.
type Loss struct {
	Problem  string       // the text of the finding that reports it
	To       model.HostID // the destination's node, if it has one
	Inbound  bool         // other nodes sent it to this one; no other details are set
	DNS      bool         // it went to the pods' name server
	NoDNSPod bool         // it needed a DNS pod, and none was ready
	TimedOut bool
}

// lost records the requests that the last problem reports.
func (r *Result) lost(requests ...request) {
	for _, q := range requests {
		l := Loss{DNS: q.kind == toDNS && q.endpoint == nil, NoDNSPod: q.noDNSPod, TimedOut: q.failure == timedOut}
		if q.peer != nil {
			l.To = q.peer.id
		} else if q.endpoint != nil {
			l.To = q.endpoint.node
		}
		r.addLoss(l)
	}
}

// addLoss attaches a failed request to the last problem.
func (r *Result) addLoss(l Loss) {
	last := &r.Problems[len(r.Problems)-1]
	l.Problem = last.Problem
	last.Details = append(Losses(*last), l)
	r.Losses = append(r.Losses, l)
}

// Losses returns the failed requests that a finding reports, if any.
func Losses(f finding.Finding) []Loss {
	losses, _ := f.Details.([]Loss)
	return losses
}

// Failed reports whether the node has an error.
func (r Result) Failed() bool {
	return slices.ContainsFunc(r.Problems, func(f finding.Finding) bool { return f.Level == finding.Error })
}

// Settled reports whether a later apply has no reason to check the node again.
func (r Result) Settled() bool { return !r.Failed() && !r.unreachable }

func (r *Result) add(level finding.Level, fix, format string, args ...any) {
	r.Problems = append(r.Problems, finding.Finding{Host: string(r.Node), Check: Check, Level: level, Fix: fix,
		Problem: plain.Line(fmt.Sprintf(format, args...))})
}

// Inspect checks all nodes without changing anything.
func (c Cluster) Inspect(ctx context.Context) (results []Result, err error) {
	o, err := c.read(ctx)
	if err == nil {
		o.sandboxErrors, err = kubeapi.SandboxErrors(ctx, c.API.Raw, o.pods)
	}
	if err != nil {
		return nil, err
	}
	var nodes []*node
	for _, object := range o.nodes {
		switch id, status := model.HostID(object.Name), kubeapi.StatusOf(object); {
		case c.Seen.Goal.Hosts[id] == nil:
			results = append(results, Result{Node: id, Skipped: []string{"pod networking, because the node is not in the cluster file"}})
		case !c.reachable(id): // status reports that
		case !status.Ready:
			results = append(results, Result{Node: id, Unknown: []string{"pod networking, because the node is NotReady"}})
		default:
			nodes = append(nodes, &node{id: id, object: object, candidates: o.sources(id), thorough: true})
		}
	}
	results = append(results, c.check(ctx, o, nodes)...)
	withoutPod := lists.Where(nodes, func(n *node) bool { return n.pod == nil && n.err == nil })
	pending := Pending(c.Seen, lists.Map(withoutPod, func(n *node) model.HostID { return n.id }))
	for i, r := range results {
		if slices.Contains(pending, r.Node) {
			results[i].Unknown = append(r.Unknown, "new pods, which the last apply may not have verified either; run quorate apply")
		}
	}
	// A broken node can fail some requests of the others, so the node with the most problems comes first.
	slices.SortStableFunc(results, func(a, b Result) int { return len(b.Problems) - len(a.Problems) })
	return results, nil
}

func (c Cluster) reachable(id model.HostID) bool { return slices.Contains(c.Seen.LoggedIn(), id) }

// check sends requests between the given nodes, and returns a result for each in the same order.
func (c Cluster) check(ctx context.Context, o *objects, nodes []*node) []Result {
	host.Each(nodes, func(_ int, n *node) { c.locate(ctx, n) })
	host.Each(nodes, func(i int, n *node) {
		if n.err != nil || n.fresh && n.pod == nil {
			return
		}
		n.requests = append(o.requestsOf(nodes, i), o.endpointRequests(c.Seen, n)...)
		if n.thorough && len(n.resolvers) > 0 && !o.cannotTestDNS(n) {
			n.requests = append(n.requests, n.upstreamRequests()...)
		}
		if n.thorough && n.kubeletErr == nil {
			n.logFailure = o.logFailure(ctx, c.API.Raw, n.id)
		}
		if n.err = n.send(ctx, c.Hosts[n.id], o.apiService()); n.err != nil {
			n.requests = nil
		}
	})
	if slices.ContainsFunc(nodes, func(n *node) bool { return n.upstream.down() && !n.failed() }) {
		o.hadUpstream = o.upstreamHasAnswered(ctx, c.API.Raw)
	}
	if slices.ContainsFunc(nodes, (*node).failed) {
		o.pluginPolicies = pluginPolicies(ctx, c.API.Raw)
		if now, err := readEndpointSlices(ctx, c.API.Raw); err == nil { // otherwise the failures stand
			o.endpointSlices = now
			for _, n := range nodes {
				o.dropFormerEndpoints(c.Seen, n)
			}
		}
	}
	return lists.Map(nodes, judge{c.Seen, o, nodes}.node)
}

// Omissions returns one note for each reason why something was not checked, with all the nodes that it applies to.
func Omissions(results []Result, of func(Result) []string) (notes []string) {
	var nodes lists.Groups[string, model.HostID]
	for _, r := range results {
		for _, what := range of(r) {
			nodes.Add(what, r.Node)
		}
	}
	for what, ids := range nodes.All() {
		notes = append(notes, "not verified on "+model.Join(lists.Set(ids), ", ")+": "+plain.Line(what))
	}
	return notes
}

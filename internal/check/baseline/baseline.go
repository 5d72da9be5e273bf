// Package baseline notes what works before hosts are disrupted, and waits until it works again. It knows no causes: it goes by
// Kubernetes' own verdicts, and by using the cluster.
//
// Everything that it compares has a name, such as deployment/shop/cart. The names are stored on the hosts, and are the values of
// --accept-loss, so they must not change.
package baseline

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/types"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/plain"
	"quorate.dev/quorate/internal/util/wait"
)

// attempts is how often a query is tried before a stage.
const attempts = 3

// Baseline is what worked before a stage. It is stored on the stage's hosts.
type Baseline struct {
	Hosts   []model.HostID `json:"hosts"`
	Changed []model.HostID `json:"changed"` // Hosts, and those of the run's earlier stages
	File    string         `json:"file"`    // see revision.InputsDigest
	Edited  bool           `json:"edited"`  // a later run has used a different file
	Leaving []model.HostID `json:"leaving"` // the hosts whose Node is being removed

	Working   map[string][]string `json:"working"` // names, by the probe that reported them
	Workloads workloads           `json:"workloads"`

	token              kubeapi.AccountToken
	deadline, reported time.Time
}

// Checker takes the baselines of one run, and compares the cluster with them.
type Checker struct {
	Engine   *engine.Engine
	Path     string // where hosts store a baseline
	Timeout  time.Duration
	Accepted []string // the names whose loss the operator accepts, or "all"

	// HostServices adds the services and mounts of a stage's hosts.
	HostServices bool
	// PodNetwork adds traffic between pods to those, if the pod network was set up by hand.
	PodNetwork bool
	// AcceptOutage lets the removal of a node take the last replica of a workload.
	AcceptOutage bool
	// NotReplaced are the controllers whose evicted pods do not return, according to the approved plan.
	NotReplaced []types.UID
	// Cordoned are nodes to which no pod has to return. Like removed ones, they may leave a replica without room.
	Cordoned []model.HostID

	changed      []model.HostID
	said         []string              // names
	controllers  results               // their latest result
	candidates   map[string]*candidate // by the key of their probe
	kubeletTried bool
}

// Problem is something that does not work, or could not be checked.
type Problem struct {
	Name     string
	Host     model.HostID // where it was checked, if that matters
	Evidence string

	needsPods bool // it is served by a workload

	// The rest is for workloads.
	owner       types.UID
	node        model.HostID // where the replica ran
	pod         *pod         // one that is not ready, if there is any
	elsewhere   bool         // the stage's hosts did not have that replica
	noRoom      bool         // the scheduler finds no node for it
	removed     bool         // its node is being removed
	stillServes bool         // another replica is ready
}

func (p Problem) String() string {
	if p.Host != "" {
		return plain.Line(fmt.Sprintf("%s on %s: %s", p.Name, p.Host, p.Evidence))
	}
	return plain.Line(p.Name + ": " + p.Evidence)
}

// Take notes what works before some hosts are disrupted. A failure is only a warning, because the change may be the repair.
func (c *Checker) Take(ctx context.Context, ob *observe.Observation, ids []model.HostID) *Baseline {
	b := c.begin(ob, ids)
	now := c.survey(ctx, ob, b, true)
	for n := 1; n < attempts && now.err != nil && wait.Sleep(ctx, time.Second); n++ {
		now = c.survey(ctx, ob, b, true)
	}

	if ctx.Err() == nil {
		c.note(ctx, ob, b, now)
	}
	return b
}

// TakeWithPods is Take for a stage that stops pods. It fails if they cannot be listed, because nothing would then wait for them.
func (c *Checker) TakeWithPods(ctx context.Context, ob *observe.Observation, ids []model.HostID) (*Baseline, error) {
	if c.accepts(podsName) {
		return c.Take(ctx, ob, ids), ctx.Err()
	}

	b := c.begin(ob, ids)
	now := c.survey(ctx, ob, b, true)
	for end := time.Now().Add(min(c.Timeout, time.Minute)); now.err != nil && time.Now().Before(end) && wait.Sleep(ctx, time.Second); {
		now = c.survey(ctx, ob, b, true)
	}

	switch {
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case now.err != nil:
		return nil, fmt.Errorf("stopped before the next step on %s, because the nodes and pods could not be listed: %w\n"+
			"To continue without waiting for workloads, add --accept-loss %s", model.Join(ids, ", "), now.err, podsName)
	}
	c.note(ctx, ob, b, now)
	return b, ctx.Err()
}

func (c *Checker) begin(ob *observe.Observation, ids []model.HostID) *Baseline {
	c.changed = lists.Add(c.changed, ids...)
	return &Baseline{Hosts: ids, Changed: slices.Clone(c.changed), File: c.Engine.Source.Inputs, Working: map[string][]string{},
		Leaving: lists.Where(ob.Have.IDs(), func(id model.HostID) bool { return Leaves(ob, id) })}
}

// note adds what works to a baseline, and warns of the rest.
func (c *Checker) note(ctx context.Context, ob *observe.Observation, b *Baseline, now survey) {
	if now.err != nil {
		c.warnOnce(unchecked(podsName, "", now.err))
	} else {
		b.Workloads = noteWorkloads(now.cluster, b.Hosts, c.addDepartures(ctx, nil, ob, now))
	}
	for _, p := range now.probes {
		if p.err != nil {
			c.warnOnce(unchecked(p.name, p.host, p.err))
			continue
		}
		b.Working[p.key()] = p.results.working()
		if p.announces {
			c.warnOnce(p.results.problems(p.host)...)
		}
	}
}

func (c *Checker) warnOnce(problems ...Problem) {
	for _, p := range problems {
		if !slices.Contains(c.said, p.Name) {
			c.said = append(c.said, p.Name)
			c.Engine.Say("warning: before this stage, and so not waited for after it: %s", p)
		}
	}
}

func unchecked(name string, on model.HostID, err error) Problem {
	return Problem{Name: name, Host: on, Evidence: "could not be checked: " + err.Error()}
}

// Broken returns what Kubernetes reports as not working. It only reads.
func Broken(ctx context.Context, api *kubeapi.Client) ([]Problem, error) {
	var now cluster
	var aggregated, hooks results
	var g errgroup.Group
	g.Go(func() (err error) { now, err = readCluster(ctx, api); return err })
	g.Go(func() (err error) { aggregated, err = apiServices(ctx, api.Raw); return err })
	g.Go(func() (err error) { hooks, err = webhooks(ctx, api.Raw); return err })
	err := g.Wait()

	nodes := now.conditions(slices.Collect(maps.Keys(now.nodes)))
	return slices.Concat(nodes.problems(""), aggregated.problems(""), hooks.problems(""), now.brokenWorkloads()), err
}

package baseline

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/seconds"
	"quorate.dev/quorate/internal/util/wait"
)

const (
	pollEvery   = time.Second
	reportEvery = 30 * time.Second
	// observeEvery is how long Compare relies on one observation.
	observeEvery = 10 * time.Second
	// kubeletTime allows a restarted kubelet to admit its pods again, and to send one more status update.
	kubeletTime = 12 * time.Second
	// mostExplained is the number of workloads for which an error has events and logs.
	mostExplained = 10
)

// Timeout is the default time that a stage has to recover.
const Timeout = 10 * time.Minute

// All accepts every loss.
const All = "all"

// LostError means that something that worked before a stage was not seen to work again in time.
type LostError struct {
	Hosts    []model.HostID
	Timeout  time.Duration
	Problems []Problem
}

func (e LostError) Error() string {
	names := lists.Set(lists.Map(e.Problems, func(p Problem) string { return p.Name }))
	return fmt.Sprintf("this worked before the change to %s, and was not seen to work again within %s:\n  %s\n"+
		"To continue without it, add --accept-loss %s", plan.Hosts(e.Hosts), seconds.Seconds(e.Timeout),
		strings.Join(lists.Map(e.Problems, Problem.String), "\n  "), host.Quote(strings.Join(names, ",")))
}

// Await repeats Compare until it has a result.
func (c *Checker) Await(ctx context.Context, ob *observe.Observation, b *Baseline) error {
	for {
		err := c.Compare(ctx, ob, b)
		if !errors.Is(err, remote.ErrNotYet) {
			return err
		}
		ob, err = c.Engine.Observe(ctx)
		if err != nil {
			return err
		}
	}
}

// Compare waits briefly for what the baseline has. Until the timeout, it returns remote.ErrNotYet, so that the caller can observe the
// hosts again and start what has stopped.
func (c *Checker) Compare(ctx context.Context, ob *observe.Observation, b *Baseline) error {
	if b.deadline.IsZero() {
		c.awaitKubelet(ctx, ob, b)
		b.deadline = time.Now().Add(c.Timeout)
	}

	for begun := time.Now(); ; wait.Sleep(ctx, pollEvery) {
		last := time.Now().After(b.deadline)
		now := c.survey(ctx, ob, b, false)
		if now.err == nil && !b.Workloads.checkedDemotions {
			b.Workloads.checkedDemotions = true
			b.Workloads.Omitted = c.addDepartures(ctx, b.Workloads.Omitted, ob, now)
		}

		all := c.losses(ctx, b, now)
		lost := c.unaccepted(all)
		if now.err == nil && !slices.ContainsFunc(lost, func(p Problem) bool { return !p.elsewhere }) {
			b.Workloads.settle(lost)
		}

		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case len(lost) == 0:
			for _, p := range all {
				c.Engine.Say("warning: continuing without %s", p)
			}
			return nil
		case last:
			return LostError{Hosts: b.Hosts, Timeout: c.Timeout, Problems: explained(ctx, now.api, lost)}
		case time.Since(begun) > observeEvery:
			c.report(b, lost)
			return remote.ErrNotYet
		}
	}
}

func (c *Checker) report(b *Baseline, lost []Problem) {
	if time.Since(b.reported) > reportEvery {
		b.reported = time.Now()
		c.Engine.Say("%s: waiting for %s", plan.Hosts(b.Hosts), lists.Abridge(lists.Map(lost, Problem.String), "; ", 3))
	}
}

// awaitKubelet gives the first restarted kubelet of a worker the time to report harm, if other workers may follow.
func (c *Checker) awaitKubelet(ctx context.Context, ob *observe.Observation, b *Baseline) {
	isWorker := func(id model.HostID) bool { return ob.Have.Hosts[id].Roles.Has(model.Worker) }
	id, found := lists.Find(b.Hosts, isWorker)
	othersRemain := slices.ContainsFunc(lists.Without(ob.Have.IDs(), b.Hosts), isWorker)
	if c.kubeletTried || !found || !othersRemain {
		return
	}
	if kubelet := ob.Facts[id].Services[model.Kubelet]; kubelet.Up && kubelet.Since < kubeletTime {
		c.kubeletTried = true
		wait.Sleep(ctx, kubeletTime-kubelet.Since)
	}
}

// unaccepted leaves out the losses that the operator has named or approved. An approved loss of a whole workload takes with it whatever
// pods serve, because nothing tells which of those it was.
func (c *Checker) unaccepted(all []Problem) []Problem {
	outage := slices.ContainsFunc(all, func(p Problem) bool { return c.approved(p) && !p.stillServes })
	return lists.Where(all, func(p Problem) bool {
		follows := outage && p.needsPods
		return !c.accepts(p.Name) && !follows && !c.approved(p)
	})
}

func (c *Checker) accepts(name string) bool {
	return slices.Contains(c.Accepted, name) || slices.Contains(c.Accepted, All)
}

// approved reports whether a workload's loss is a consequence of the plan.
func (c *Checker) approved(p Problem) bool {
	dispensable := p.stillServes || c.AcceptOutage
	cannotReturn := p.removed || slices.Contains(c.Cordoned, p.node)
	return slices.Contains(c.NotReplaced, p.owner) || (cannotReturn && p.noRoom && dispensable)
}

// losses returns what worked in the baseline, and does not now. Something that has been deleted is not a loss.
func (c *Checker) losses(ctx context.Context, b *Baseline, now survey) (lost []Problem) {
	for _, p := range now.probes {
		worked := b.Working[p.key()]
		if p.err != nil && len(worked) > 0 {
			lost = append(lost, unchecked(p.name, p.host, p.err))
			continue
		}
		for _, problem := range p.results.problems(p.host) {
			if slices.Contains(worked, problem.Name) {
				problem.needsPods = p.needsPods || problem.Name == admissionName
				lost = append(lost, problem)
			}
		}
	}

	switch {
	case b.Workloads.Ready == nil: // they could not be queried before either
		return lost
	case now.err != nil:
		return append(lost, unchecked(podsName, "", now.err))
	}
	return append(lost, b.Workloads.lost(ctx, now.api.Raw, now.cluster, b.Changed)...)
}

// explained adds the events and logs of pods that are not ready.
func explained(ctx context.Context, api *kubeapi.Client, lost []Problem) []Problem {
	for i, p := range lost[:min(len(lost), mostExplained)] {
		if p.pod == nil {
			continue
		}
		named := map[string]string{"fieldSelector": "metadata.name=" + p.pod.Name}
		found, err := kubeapi.UnreadyPods(ctx, api.Raw, "/api/v1/namespaces/"+p.pod.Namespace+"/pods", named, time.Time{}, 1)
		if err == nil && len(found) > 0 {
			lost[i].Evidence += "; " + found[0].String()
		}
	}
	return lost
}

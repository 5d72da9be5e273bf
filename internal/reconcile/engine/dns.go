package engine

import (
	"context"
	"errors"
	"time"

	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step"
	"quorate.dev/quorate/internal/render/addon"
)

// A CoreDNS that asks itself is ready for a moment before it ends; within dnsLooks looks,
// dnsEvery apart, it has ended twice.
const (
	dnsLooks = 10
	dnsEvery = 2 * time.Second
)

// DNSLasts watches whether the CoreDNS that a plan applied keeps running, for callers with reason to doubt
// it.
func (e *Engine) DNSLasts(ctx context.Context, p plan.Plan) error {
	for _, st := range p.Stages {
		for _, s := range st.Steps {
			if a, is := s.(step.Addon); is && a.Name == addon.AddonCoreDNS {
				return e.watchDNS(ctx, a.About())
			}
		}
	}
	return nil
}

func (e *Engine) watchDNS(ctx context.Context, about plan.About) error {
	e.tell(Event{Kind: Note, Text: "waiting to see whether CoreDNS keeps running"})
	for range dnsLooks {
		if err := pause(ctx, dnsEvery); err != nil {
			return err
		}
		ob, err := e.eyes.QueryServers(ctx)
		if err != nil {
			return err
		}
		if ends := ob.DNSCrashes(); ends != "" {
			return FailedError{about, errors.New(ends)}
		}
	}
	return nil
}

// dnsEnded is why the effect of a step is not waited for: the CoreDNS that it has applied
// has ended several times since.
func (r *running) dnsEnded(ob *observe.Observation) error {
	const often = 3
	if a, is := r.step.(step.Addon); !is || a.Name != addon.AddonCoreDNS || ob.DNSCrashes() == "" || dnsExits(ob) < r.dnsExits+often {
		return nil
	}
	return errors.New(ob.DNSCrashes())
}

// dnsExits is how often the pod of CoreDNS has ended that has done so most.
func dnsExits(ob *observe.Observation) (n int) {
	for _, p := range ob.API.DNS {
		n = max(n, p.Restarts)
	}
	return n
}

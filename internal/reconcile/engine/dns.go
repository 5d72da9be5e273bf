package engine

import (
	"context"
	"errors"
	"time"

	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step/addons"
	"quorate.dev/quorate/internal/render/addon"
)

// A CoreDNS that forwards to itself is briefly ready before it exits. Within dnsObservations observations, dnsEvery apart, it has exited
// twice.
const (
	dnsObservations = 10
	dnsEvery        = 2 * time.Second
)

// DNSLasts watches whether the CoreDNS that a plan applied keeps running, for callers with reason to doubt
// it.
func (e *Engine) DNSLasts(ctx context.Context, p plan.Plan) error {
	for _, st := range p.Stages {
		for _, s := range st.Steps {
			if a, is := s.(addons.Addon); is && a.Name == addon.AddonCoreDNS {
				return e.watchDNS(ctx, a.About())
			}
		}
	}
	return nil
}

func (e *Engine) watchDNS(ctx context.Context, about plan.About) error {
	e.tell(Event{Kind: Note, Text: "waiting to see whether CoreDNS keeps running"})
	for range dnsObservations {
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

// dnsEnded returns an error if the CoreDNS that the step applied has crashed several times since, so that waiting is pointless.
func (r *running) dnsEnded(ob *observe.Observation) error {
	const often = 3
	if a, is := r.step.(addons.Addon); !is || a.Name != addon.AddonCoreDNS || ob.DNSCrashes() == "" || dnsExits(ob) < r.dnsExits+often {
		return nil
	}
	return errors.New(ob.DNSCrashes())
}

// dnsExits returns the highest restart count of any CoreDNS pod.
func dnsExits(ob *observe.Observation) (n int) {
	for _, p := range ob.API.DNS {
		n = max(n, p.Restarts)
	}
	return n
}

package engine

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step/addons"
)

// dnsFor reports a healthy CoreDNS for a number of observations.
type dnsFor struct {
	observer
	looks int
}

func (d *dnsFor) QueryServers(context.Context) (*observe.Observation, error) {
	d.looks--
	return &observe.Observation{API: observe.APIView{DNS: []kubeapi.Reader{{Node: "w1", Looping: d.looks < 0, Restarts: 5}}}}, nil
}

func TestDNSThatEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := addons.Addon{Name: "coredns"}
		for looks, fails := range map[int]bool{2: true, dnsObservations: false} {
			e := &Engine{eyes: &dnsFor{looks: looks}}
			if err := e.DNSLasts(t.Context(), plan.Plan{Stages: []plan.Stage{{Steps: []plan.Step{s}}}}); errors.As(err, new(FailedError)) != fails {
				t.Errorf("well for %d looks: %v", looks, err)
			}
		}
		ob, _ := new(dnsFor).QueryServers(t.Context())
		if since, before := (&running{step: s}).dnsEnded(ob), (&running{step: s, dnsExits: 5}).dnsEnded(ob); since == nil || before != nil {
			t.Errorf("exits since the step began: %v; before it: %v", since, before)
		}
	})
}

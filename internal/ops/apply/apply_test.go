package apply

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/observe/observetest"
	"quorate.dev/quorate/internal/reconcile/plan"
)

// A new control plane node with one CPU blocks a plan unless that check is ignored. An existing one is not even queried.
func TestNewHostsAreChecked(t *testing.T) {
	cluster := observetest.Parse(t, []byte(`apiVersion: quorate.dev/v1alpha1
kind: Cluster
metadata: {name: t}
spec:
  kubernetes: {version: v1.36.3}
  controlPlaneEndpoint: api.t.example:8443
  hosts:
    - {name: cp1, address: 192.0.2.11, roles: [control-plane]}
`))
	g := cluster.Goal(t)
	machine := hosttest.New("cp1")
	machine.Handle(func(_ context.Context, _ host.Cmd, stdin []byte) (host.Result, error) {
		return hosttest.Framed(stdin, "cpus", "1", "route", "eth0", "selinux", "1")
	}, "sh")
	var says bytes.Buffer
	check := func(marker string, ignored ...string) plan.Plan {
		op := Operation{Hosts: map[model.HostID]host.Host{"cp1": machine}, IgnoreHostChecks: ignored}
		ob := &observe.Observation{Goal: g, Facts: map[model.HostID]inspect.Facts{"cp1": {Marker: marker}}}
		c := op.Review(t.Context(), Applying, ob, plan.Plan{})
		says.Reset()
		for _, f := range c.Warnings {
			fmt.Fprintln(&says, "warning:", f.Summary())
		}
		// There is no engine, so an Apply that started would panic.
		if end := func(_ context.Context, err error) error { return err }; len(c.Plan().Blocked) > 0 &&
			!errors.As(c.Apply(t.Context(), "apply", end), new(engine.BlockedError)) {
			t.Error("a blocked change was not refused")
		}
		return c.Plan()
	}
	p := check("")
	if len(p.Blocked) != 1 || !strings.Contains(p.Blocked[0].Reason(), "cp1: 1 CPU; a control plane node needs 2; add a CPU, or pass "+
		"--ignore-host-checks cpus") || !strings.Contains(says.String(), "warning: cp1: SELinux is enforcing; ") {
		t.Errorf("%v\n%s", p.Blocked, says.String())
	}
	if p := check("", "cpus"); len(p.Blocked) > 0 || !strings.Contains(says.String(), "warning: cp1: 1 CPU") {
		t.Errorf("%v\n%s", p.Blocked, says.String())
	}
	before := len(machine.Calls())
	if p := check("t"); len(p.Blocked) > 0 || says.Len() > 0 || len(machine.Calls()) != before {
		t.Errorf("%v\n%s", p.Blocked, says.String())
	}
}

// An outage must be accepted explicitly, and the error says what would be down.
func TestAcceptable(t *testing.T) {
	p := plan.Plan{Stages: []plan.Stage{
		{Risk: plan.Exposed, Reasons: []string{"EXPOSED: x"}},
		{Risk: plan.Outage, Reasons: []string{"OUTAGE: while this runs, no API server responds (for about 12 s)"}},
		{Risk: plan.Outage, Reasons: []string{"OUTAGE: while this runs, no API server responds (for about 12 s)"}},
	}}
	err := acceptable(p, false)
	if !errors.Is(err, ErrRefused) || err.Error() != "nothing was changed: OUTAGE: while this runs, no API server responds (for "+
		"about 12 s); "+
		"to proceed, pass --accept-outage" {
		t.Error(err)
	}
	if acceptable(p, true) != nil || acceptable(plan.Plan{Stages: p.Stages[:1]}, false) != nil {
		t.Error("refused though it was agreed to, or is no outage")
	}
}

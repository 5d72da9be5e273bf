package health

import (
	"context"
	"fmt"
	"slices"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/wait"
)

const (
	leasesPath = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases"
	// renewTime is enough for a leader to renew its Lease, or a standby to take an expired one, with the default retry period.
	renewTime = 5 * time.Second
	// defaultDuration applies to a Lease that was released, whose own duration is one second.
	defaultDuration = 15 * time.Second
)

// leaders reports the controller managers and schedulers that run while none of them leads, or that no host has. One without a Lease
// is not judged.
func (c *checker) leaders(ctx context.Context) error {
	if APIHasJustStarted(c.ob) {
		return nil
	}

	isSuspect := func(l coordinationv1.Lease) bool { return len(c.idle(l)) > 0 || c.isAbandoned(l) }
	expired, err := kubeapi.List(ctx, c.get, leasesPath, nil, isSuspect)
	if err != nil || len(expired) == 0 {
		return err
	}

	// The holder's clock may be behind, so only a Lease that does not change has expired.
	wait.Sleep(ctx, renewTime)
	unchanged, err := kubeapi.List(ctx, c.get, leasesPath, nil, func(l coordinationv1.Lease) bool {
		return slices.ContainsFunc(expired, func(before coordinationv1.Lease) bool {
			return before.Name == l.Name && before.Spec.RenewTime.Equal(l.Spec.RenewTime)
		})
	})

	for _, l := range unchanged {
		for _, id := range c.idle(l) {
			c.problem(c.leaderless(id, l))
		}
		if c.isAbandoned(l) {
			c.problem(c.abandoned(l))
		}
	}
	return err
}

func componentOf(l coordinationv1.Lease) (model.Component, bool) {
	elected := []model.Component{model.ControllerManager, model.Scheduler}
	return lists.Find(elected, func(component model.Component) bool { return component.String() == l.Name })
}

// takeoverTime is how long another process may need to take a Lease that is no longer renewed.
func takeoverTime(l coordinationv1.Lease) time.Duration {
	return max(defaultDuration, time.Duration(*l.Spec.LeaseDurationSeconds)*time.Second) + renewTime
}

func (c *checker) hasExpired(l coordinationv1.Lease) bool {
	return l.Spec.RenewTime != nil && l.Spec.LeaseDurationSeconds != nil && c.age(l.Spec.RenewTime.Time) >= takeoverTime(l)
}

// isAbandoned reports whether a Lease has expired, and the cluster file lists no host for its component. That happens if the component
// was already gone when the cluster was adopted.
func (c *checker) isAbandoned(l coordinationv1.Lease) bool {
	component, ok := componentOf(l)
	if !ok || !c.hasExpired(l) {
		return false
	}

	for id, wanted := range c.ob.Goal.Want.Hosts {
		if wanted.Runs(component) || c.ob.Facts[id].Services[component].Up {
			return false
		}
	}
	return true
}

func (c *checker) abandoned(l coordinationv1.Lease) finding.Finding {
	component, _ := componentOf(l)
	return finding.Finding{Check: LeaderCheck, Details: component,
		Problem: fmt.Sprintf("no host is known to run %s, and its Lease was last renewed %s ago", component,
			c.age(l.Spec.RenewTime.Time).Round(time.Second)),
		Fix: "restore its unit or manifest on the control plane nodes and start it; or, if it runs elsewhere without leader election, " +
			"run `kubectl -n kube-system delete lease " + l.Name + "`"}
}

// idle returns the hosts whose process has had time to take an expired Lease.
func (c *checker) idle(l coordinationv1.Lease) (hosts []model.HostID) {
	component, ok := componentOf(l)
	if !ok || !c.hasExpired(l) {
		return nil
	}

	for _, id := range c.ob.LoggedIn() {
		process := c.ob.Facts[id].Services[component]
		switch {
		case process.Up && !usesLease(process.Argv, l.Name):
			return nil
		case process.Up && process.Since > takeoverTime(l): // a new process waits for a whole duration, however old the Lease is
			hosts = append(hosts, id)
		}
	}
	return hosts
}

// usesLease reports whether a command line leaves leader election as it is by default. A Lease remains when it is no longer used.
func usesLease(argv []string, name string) bool {
	flags := edit.ReadArguments(argv[min(1, len(argv)):])
	differs := func(flag string, usual ...string) bool { return len(lists.Without(flags.Get(flag), usual)) > 0 }

	return !differs("leader-elect", "true") && !differs("leader-elect-resource-name", name) &&
		!differs("leader-elect-resource-namespace", "kube-system") &&
		!differs("lock-object-name", name) && !differs("lock-object-namespace", "kube-system") &&
		!differs("leader-elect-resource-lock", "leases", "endpointsleases", "configmapsleases")
}

func (c *checker) leaderless(id model.HostID, l coordinationv1.Lease) finding.Finding {
	component, _ := componentOf(l)
	f := finding.Finding{Check: LeaderCheck, Host: string(id), Details: component,
		Problem: fmt.Sprintf("%s is running, but none leads: its Lease was last renewed %s ago", component,
			c.age(l.Spec.RenewTime.Time).Round(time.Second)),
		Fix: "look in its log for why it cannot take the Lease; or, if its configuration file turns leader election off, " +
			"run `kubectl -n kube-system delete lease " + l.Name + "`"}

	have, want := c.ob.Have.At(id).Components[component], c.ob.Goal.Want.At(id).Components[component]
	if why := have.Running.Why(); why != "" && model.Differs(have.Running, want.Running) {
		f.Problem += "; " + why
		f.Fix = "run `quorate apply`, which restarts it; or, if it still does not lead, look in its log for why"
		f.ByApply = true
	}
	return f
}

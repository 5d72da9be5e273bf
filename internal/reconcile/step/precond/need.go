package precond

import (
	"cmp"
	"errors"
	"fmt"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
)

// Host is a step's host, with its desired state.
type Host struct {
	ID   model.HostID
	Want *model.Host // shared, so it must not be modified; empty for a host that is being removed
}

// NoQuorum returns the error for a step that needs quorum. It appends more only if the lack of quorum was observed.
func NoQuorum(c model.Cluster, more string) error {
	if !c.SeenQuorum().Known() {
		more = ""
	}
	return errors.New(c.NoQuorum() + more)
}

// NoAPI returns the error for a step that needs an API server. It appends more only if it was observed that none responds.
func NoAPI(c model.Cluster, more string) error {
	if !c.SeenAPI().Known() {
		more = ""
	}
	return errors.New(c.NoAPI() + more)
}

// Reach is the precondition of every step that changes a host: the host is reachable, and nothing forbids changing it.
func (o Host) Reach(c model.Cluster) error {
	if c.Conflict != "" {
		return plan.Conflict(c)
	}
	h := c.Hosts[o.ID]
	if !h.Up() {
		away := plan.Unreached(c, o.ID)
		away.Left = o.hasLeft(h)
		return away
	}
	what, known := h.Obstacle.Get()
	if !known {
		return Operator(fmt.Sprintf("could not determine whether %s is free to use: %s", o.ID, h.Obstacle.Why()))
	}
	if what != "" {
		return plan.OperatorError{Err: model.Problem{Check: model.ObstacleCheck, What: what}}
	}
	if h.LeftOut != "" {
		return plan.CauseError{Host: o.ID, What: h.LeftOut, Check: model.ObstacleCheck}
	}
	if what := refusedVersions(c, &h, o.Want); what.Exists() {
		return o.Refuse(c, what)
	}
	return nil
}

// Refuse returns the error for a problem that the operator must fix. On a worker, it does not block the other hosts.
func (o Host) Refuse(c model.Cluster, what model.Problem) error {
	if c.IsCritical(o.ID) {
		return plan.OperatorError{Err: what}
	}
	return plan.Cause(o.ID, what)
}

// hasLeft reports whether the host is no longer in the file, and is neither an etcd member nor a node.
func (o Host) hasLeft(h model.Host) bool {
	return o.Want.Roles == 0 && h.Roles == 0 && h.Etcd.Member.Is(model.NoMember) && h.Node.Registered.Is(false)
}

// Operator returns the error for a precondition that the operator must satisfy.
func Operator(what string) error { return plan.OperatorError{Err: errors.New(what)} }

// NotYet returns the error for a step that waits for something on another host. If that host is unreachable, the error wraps a
// plan.UnreachedError.
func NotYet(c model.Cluster, id model.HostID, what string) error {
	if h := c.Hosts[id]; !h.Up() {
		return fmt.Errorf("%s: %w", what, plan.Unreached(c, id))
	}
	return errors.New(what)
}

// Partitioned refuses to restart a component that is running correctly, but is not serving because etcd traffic is being lost. A restart
// would not fix that.
func (o Host) Partitioned(c model.Cluster, h model.Host, v model.Component, serves bool) error {
	is, want := h.Components[v], o.Want.Components[v]
	if serves || !h.Runs(v) || !model.Same(is.Disk, want.Disk) || !model.Same(is.Running, want.Running) {
		return nil
	}
	s, found := c.Partitioned(o.ID)
	if !found {
		return nil
	}
	todo := "allow traffic on the etcd ports between these hosts (check firewalls and the network), then apply again"
	if s.Hangs {
		todo = "find out why it hangs (check its log and the disk), or restart it manually, then apply again"
	}
	return plan.CauseError{Host: s.Host, What: s.String(), Fix: todo, Check: model.EtcdCheck}
}

// Prepared is the precondition of every service on a host: its packages, system settings and binaries are installed.
func (o Host) Prepared(c model.Cluster) error {
	if err := cmp.Or(o.Reach(c), o.Equipped(c)); err != nil {
		return err
	}
	switch h := c.Hosts[o.ID]; {
	case !model.Same(h.System, o.Want.System) && !o.Repoints(c, &h):
		return errors.New("its system settings are not applied yet")
	case !model.Same(h.Binaries, o.Want.Binaries):
		return errors.New("its binaries are not installed yet")
	}
	return nil
}

// Equipped requires the host's packages. It guards the first write to a host, so that an unavailable package is discovered before
// anything is changed.
func (o Host) Equipped(c model.Cluster) error {
	if lacks, known := c.Hosts[o.ID].Packages.Get(); !known || !lacks.IsEmpty() {
		return errors.New("its packages are not installed yet")
	}
	return nil
}

func Anyone(c model.Cluster, ok func(model.Host) bool) (model.HostID, bool) {
	for _, id := range c.Critical() {
		if h := c.Hosts[id]; h.Up() && ok(h) {
			return id, true
		}
	}
	return "", false
}

func HoldsKeys(h model.Host) bool { return h.Keys.Is(model.SharedKeys) }

package run

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/util/lists"
)

// Step brings services on one host to their desired configuration. It writes their files, and then starts, restarts or reloads them,
// whichever is enough.
type Step struct {
	precond.Host
	Set  []model.Component
	verb string // start, restart, reload, …
	why  string
	// rolls means that a running control plane component restarts. Such steps run one at a time, so that a broken configuration affects
	// only one host.
	rolls bool
	// moves means that the virtual IP fails over from this host. Such steps run one at a time.
	moves bool
	// awaitsKubeadm means that existing manifests must not change yet, because kubeadm's configuration in the cluster is out of date.
	awaitsKubeadm bool
	// saves means that an etcd snapshot is saved first.
	saves bool
	// pods are the static pods that the step stops itself, while their kubelet is stopped.
	pods []model.Component
	// kubelet is what the kubelet runs with before the step.
	kubelet model.Known[string]
}

// New returns the step for some components, given the host's current state.
func New(o precond.Host, c model.Cluster, have *model.Host, set []model.Component) Step {
	s := Step{Host: o, Set: set, verb: verbOf(have, o.Want, set), why: why(have, o.Want, set), rolls: rolls(have, o.Want, set),
		moves: moves(have, o.Want, set), pods: restartingPods(have, o.Want, set), kubelet: have.Components[model.Kubelet].Running}
	beginsUpgrade := func(v model.Component) bool { return precond.BeginsUpgrade(c, have, o.Want, v) }
	if slices.ContainsFunc(set, beginsUpgrade) && !c.Origins.EtcdUnmanaged() {
		s.saves, s.why = true, s.why+"; an etcd snapshot is saved first"
	}
	if v := set[0]; c.Origins.Cloned(v) && IsController(v) && precond.Changes(have, o.Want, v) {
		s.rolls = true // they have no stamp that would keep all from restarting at once
	}
	if o.EndsRollback(c, have, set[0]) {
		s.why += "; rollback is not possible after this"
	}
	switch {
	case len(s.pods) == 0:
	case set[0] == model.Etcd:
		s.why += "; the API server on the same host restarts with it"
	case s.pausesKubelet():
		s.why += "; the kubelet restarts with it"
	default:
		s.why, s.rolls = s.why+"; its static pods restart with it", true
	}
	return s
}

func (s Step) About() plan.About {
	names := lists.Map(s.Set, model.Component.String)
	about := plan.About{Kind: "run-" + s.Set[0].String(), Host: s.ID, Title: cmp.Or(s.verb, "start") + " " + strings.Join(names, ", "),
		Why: s.why, Reconciles: s.verb != waitVerb}
	for _, v := range slices.Concat(s.Set, s.pods) {
		about.Seconds = max(about.Seconds, table[v].seconds)
	}
	if s.saves {
		about.Limit = plan.CopyLimit
	}
	switch {
	case s.rolls:
		about.Exclusive = "restart of the control plane"
	case s.moves:
		about.Exclusive = "virtual IP failover"
	}
	return about
}

const waitVerb = "wait for"

// verbOf returns the most disruptive of the actions that the components need.
func verbOf(have, want *model.Host, set []model.Component) string {
	verbs := []string{"restart", "start", "reload", "update files of", waitVerb}
	least := len(verbs) - 1
	for _, v := range set {
		h, w := have.Components[v], want.Components[v]
		n := least
		switch runs := model.Same(h.Running, w.Running); {
		case !have.Runs(v):
			n = 1
		case !runs && table[v].reloads && !mustRestart(have, want, v):
			n = 2
		case !runs || mustRestart(have, want, v) || unregistered(have, want, v):
			n = 0
		case !model.Same(h.Disk, w.Disk):
			n = 3
		}
		least = min(least, n)
	}
	return verbs[least]
}

// why returns the reason for a step on the components.
func why(have, want *model.Host, set []model.Component) string {
	whys := lists.Map(set, func(v model.Component) string { return differs(have, have.Components[v], want.Components[v], table[v]) })
	ends := lists.Map(halted(have, want, set), func(v model.Component) string { return v.String() + " stops first" })
	return strings.Join(append(lists.Set(whys), slices.Compact(ends)...), "; ")
}

func differs(have *model.Host, u, w model.ComponentState, t traits) string {
	disk, runs := model.Same(u.Disk, w.Disk), model.Same(u.Running, w.Running)
	switch {
	case u.Disk.Is("") && have.Move.Begun && w.Pod: // BeginMove has moved its manifest aside
		return "not running"
	case u.Disk.Is(""):
		return "not installed"
	case u.Version != "" && w.Version != "" && u.Version != w.Version:
		return u.Version + " to " + w.Version
	case u.Running.Is(""):
		return cmp.Or(u.Running.Why(), "not running")
	case u.Disk.Known() && !disk && u.Disk.Why() != "":
		return u.Disk.Why()
	case runs && !disk:
		return "they differ from the desired files, no restart needed"
	case !disk:
		return "configuration changed"
	case !runs:
		return cmp.Or(u.Running.Why(), "running with an older configuration")
	}
	output := ""
	if t.wrong != nil {
		output = t.wrong(have)
	}
	return cmp.Or(output, "running, but not with the desired backends")
}

// rolls reports whether a step on these components restarts something that the cluster relies on.
func rolls(have, want *model.Host, set []model.Component) bool {
	return slices.ContainsFunc(set, func(v model.Component) bool {
		differs := !model.Same(have.Components[v].Running, want.Components[v].Running)
		return have.Runs(v) && (table[v].vital && differs || mustRestart(have, want, v))
	})
}

func (s Step) Need(c model.Cluster) error {
	if err := s.Prepared(c); err != nil {
		return err
	}
	h := c.Hosts[s.ID]
	if c.Origins.Adopted() && s.Want.Roles.Has(model.ControlPlane) && h.Keys.Is(model.NoKeys) && s.Want.Keys.Not(model.NoKeys) {
		return errors.New("it does not have the cluster's keys yet")
	}
	if precond.LostKeys(h.Keys) != "" && !model.Same(h.Keys, s.Want.Keys) { // its services' copies may be the last ones
		return errors.New("it does not have the cluster's keys yet")
	}
	if c.LacksCAs(&h) {
		return precond.ErrOldCAs
	}
	if err := precond.NoneLockedOut(c); err != nil {
		return err
	}
	for _, v := range s.Set {
		if !table[v].uncertified && !model.Same(h.Certs, s.Want.Certs) {
			return errors.New("its certificates have not been issued yet")
		}
		if err := cmp.Or(s.moved(c, &h, v), inTurn(s.Host, c, &h, v)); err != nil {
			return err
		}
		is, want := h.Components[v], s.Want.Components[v]
		if s.awaitsKubeadm && want.Pod && h.Runs(v) && is.Disk.Not("") && !model.Same(is.Disk, want.Disk) {
			return errors.New("the kubeadm configuration in the cluster has not been updated yet")
		}
		if s.Want.Components[v].Pod {
			if err := s.PodReady(h); err != nil {
				return err
			}
		}
		if ready := table[v].ready; ready != nil {
			if err := ready(s, c, h); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s Step) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) {
		s.halt(h)
		if s.pausesKubelet() && !h.Runs(model.Kubelet) {
			h.Components[model.Kubelet].Running, h.Via = s.kubelet, s.Want.Via
		}
		if u := &h.Components[model.Kubelet]; s.pausesKubelet() && u.HasOlderKeys() {
			u.Running = s.Want.Components[model.Kubelet].Running
		}
		for _, v := range s.pods {
			if u := &h.Components[v]; !h.Runs(v) || u.HasOlderKeys() {
				u.Running = s.Want.Components[v].Running
			}
			if runs := table[v].runs; runs != nil {
				runs(h, s.Want)
			}
		}
		for _, v := range s.Set {
			disk := h.Components[v].Disk
			h.Components[v] = s.Want.Components[v]
			if s.verb == waitVerb && disk.Known() { // files that become outdated during the wait are left to the next step
				h.Components[v].Disk = disk
			}
			if runs := table[v].runs; runs != nil {
				runs(h, s.Want)
			}
		}
	})
}

func (s Step) Interim(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) {
		if via := h.Via; precond.UsesExternalLB(via, s.Want.Via) {
			defer func() { h.Via = via }() // as in Effect, no step changes the route through an external load balancer
		}
		s.halt(h)
		for _, v := range s.Set {
			h.Components[v].Disk = model.Changing[string]("being written")
			same := model.Same(h.Components[v].Running, s.Want.Components[v].Running)
			if !mustRestart(h, s.Want, v) && (same || table[v].reloads && h.Runs(v)) {
				continue // it keeps serving
			}
			Pause(h, v)
		}
		for _, v := range s.pods {
			Pause(h, v)
		}
		if s.pausesKubelet() {
			Pause(h, model.Kubelet)
		}
	})
}

// Pause records that a component is stopped during a restart.
func Pause(h *model.Host, v model.Component) {
	h.Components[v].Running = model.Is("")
	if stopped := table[v].stopped; stopped != nil {
		stopped(h)
	}
}

// halted returns the components that must stop before those in set change.
func halted(have, want *model.Host, set []model.Component) (out []model.Component) {
	for _, v := range set {
		if halts := table[v].halts; halts != nil {
			out = append(out, halts(have, want)...)
		}
	}
	return out
}

func (s Step) halt(h *model.Host) {
	for _, v := range halted(h, s.Want, s.Set) {
		End(h, v)
		if stopped := table[v].stopped; stopped != nil {
			stopped(h)
		}
	}
}

// moves reports whether a step on these components stops a process that may hold the virtual IP.
func moves(have, want *model.Host, set []model.Component) bool {
	ends := halted(have, want, set)
	return slices.Contains(ends, model.Keepalived) || slices.Contains(ends, model.Balancer)
}

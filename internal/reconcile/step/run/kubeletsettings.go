package run

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/driver/change"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
)

// ConfigureKubelet restarts an adopted kubelet with the settings in the cluster file. Unlike Step, it changes nothing else,
// so that restoring the old settings is enough to undo it.
type ConfigureKubelet struct {
	precond.Host
	due       model.Set[string]
	upgrading bool // some kubelet is to change its minor version
}

func (s ConfigureKubelet) About() plan.About {
	return plan.About{Kind: "configure-kubelet", Host: s.ID, Title: "restart kubelet with new settings",
		Why:     cmp.Or(strings.Join(s.due.List(), ", "), "an earlier change is unfinished"),
		Seconds: Downtime(model.Kubelet), Exclusive: "change of kubelet settings", Limit: plan.TrialLimit}
}

// failing returns the error for a kubelet that new settings may have broken. Repairs go on without it. An upgrade does not start, because
// it would drain nodes whose kubelets are held back.
func (s ConfigureKubelet) failing(symptom, fix string) error {
	what := model.Problemf("%s, and new settings may be the cause, so no other running kubelet gets them", symptom).
		WithFix("%s, or correct the cluster file and, if the kubelet does not stay up, restore its files from the backup in "+
			"%s on the host; then apply again", fix, layout.Kubeadm().Own.Kept)
	if s.upgrading {
		return plan.OperatorError{Err: what}
	}
	return plan.Cause(s.ID, what)
}

func (s ConfigureKubelet) Need(c model.Cluster) error {
	h := c.Hosts[s.ID]
	switch err := s.Reach(c); {
	case err != nil, h.KubeletSettings.Unverified:
		return err
	case h.KubeletSettings.Harm.Exists() && h.KubeletSettings.Repairing:
		return plan.Cause(s.ID, h.KubeletSettings.Harm)
	case h.KubeletSettings.Harm.Exists():
		return plan.OperatorError{Err: h.KubeletSettings.Harm}
	case h.KubeletSettings.Failing && !h.Runs(model.Kubelet):
		return s.failing("its kubelet is not running", "start it")
	case h.KubeletSettings.Failing && h.KubeletSettings.Due.IsEmpty():
		return s.failing("its node is not Ready or its kubelet keeps exiting", "repair the node")
	case h.Marked.Is(false):
		return errors.New("it does not have the cluster marker file yet")
	case !h.Runs(model.Kubelet):
		return errors.New("its kubelet is not running")
	case len(c.Serving()) == 0:
		return precond.NoAPI(c, "")
	}
	return s.othersServe(c)
}

// othersServe keeps new settings, which can stop static pods, from a working control plane node while another one is down.
func (s ConfigureKubelet) othersServe(c model.Cluster) error {
	own := c.At(s.ID)
	mayBeTheRepair := own.KubeletSettings.Failing || own.KubeletSettings.Unverified || controlPlaneDown(own)
	if !c.IsCritical(s.ID) || mayBeTheRepair {
		return nil
	}

	for _, id := range c.Critical() {
		switch other := c.At(id); {
		case !controlPlaneDown(other):
		case !other.Up():
			return fmt.Errorf("the other control plane nodes have to work first: %w", plan.Unreached(c, id))
		default:
			return plan.CauseError{Host: id, What: "its etcd member or API server is not known to work, so the kubelets of the other " +
				"control plane nodes keep their settings", Fix: "run `quorate doctor`"}
		}
	}
	return nil
}

// controlPlaneDown reports whether a host that has joined the cluster has an etcd member or an API server that is not known to work.
func controlPlaneDown(h *model.Host) bool {
	etcdDown := h.Etcd.Member.Is(model.Voter) && !h.Etcd.Healthy.Is(true)
	apiDown := h.Roles.Has(model.ControlPlane) && h.Node.Registered.Is(true) && !h.Ready.Is(true)
	return etcdDown || apiDown
}

func (s ConfigureKubelet) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) {
		if h.KubeletSettings = (model.KubeletSettings{}); h.Runs(model.Kubelet) {
			return
		}
		h.Via, h.Components[model.Kubelet].Running = s.Want.Via, s.Want.Components[model.Kubelet].Running
		if precond.Changes(h, s.Want, model.Kubelet) {
			h.Components[model.Kubelet].Running = model.Is(service.OtherBinary)
		}
	})
}

func (s ConfigureKubelet) Interim(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) {
		h.KubeletSettings.Unverified = true
		Pause(h, model.Kubelet)
	})
}

func (s ConfigureKubelet) Do(ctx context.Context, e remote.Env) error {
	return change.KubeletSettings(ctx, e)
}

// SettingsFirst changes the settings of adopted kubelets one at a time. Meanwhile it holds back the other changes to kubelets, which
// might spread a bad setting, but not the start of an adopted one. Behind a node that cannot be changed, only the running kubelets
// that quorate has installed wait.
func SettingsFirst(rule plan.Rule) plan.Rule {
	return func(have, want model.Cluster) []plan.Step {
		steps := rule(have, want)
		next, found := nextToConfigure(have, want)
		if !found {
			return steps
		}
		first := have.Hosts[next.ID]
		settings := first.KubeletSettings
		proceeds := first.Up() && first.LeftOut == "" && !settings.Harm.Exists() && next.othersServe(have) == nil &&
			(settings.Unverified || first.Runs(model.Kubelet) && !(settings.Failing && settings.Due.IsEmpty()))
		for i, s := range steps {
			if proceeds && s.About().Drains { // the node would stay drained until all others have the settings
				steps[i] = plan.Hold(s, next.awaited(have))
			}
			r, is := s.(Step)
			if !is || !slices.Contains(r.Set, model.Kubelet) {
				continue
			}
			h := have.Hosts[r.ID]
			runs, rendered := h.Runs(model.Kubelet), !r.Want.Components[model.Kubelet].Disk.Is(service.AsFound)
			waits := runs && rendered || proceeds && (runs || rendered)
			awaited := controlPlaneDown(&h) && next.othersServe(have) != nil
			if h.KubeletSettings.Unverified || (waits && !awaited && len(have.Serving()) > 0) {
				steps[i] = plan.Hold(r, next.awaited(have))
			}
		}
		return append(steps, next)
	}
}

// nextToConfigure prefers a node whose change was interrupted, then one that the change may have broken, then workers. Other nodes that
// cannot be changed come last, unless the cluster has no stored file: adopt may then have copied the settings from such a node, in which
// case they are not new.
func nextToConfigure(have, want model.Cluster) (next ConfigureKubelet, found bool) {
	if !want.Origins.Adopted() {
		return next, false
	}
	best := 0
	for _, id := range want.Order() {
		if have.Hosts[id].KubeletSettings == (model.KubeletSettings{}) {
			continue
		}
		h := have.Hosts[id]
		rank := 4 + model.Ordinal(h.Roles.Has(model.ControlPlane))
		switch down := !h.Up() || !h.Runs(model.Kubelet); {
		case h.KubeletSettings.Unverified:
			rank = 0
		case h.KubeletSettings.Failing: // a corrected file repairs those that still run
			rank = 1 + model.Ordinal(down || h.KubeletSettings.Due.IsEmpty())
		case down && have.Addons[goal.ClusterAddon].Is(model.Installed{}):
			rank = 3
		case down || h.LeftOut != "":
			rank = 6
		case controlPlaneDown(&h): // the settings may be its repair, for which the other control plane nodes wait
			rank = 4
		}
		if !found || rank < best {
			next, found, best = ConfigureKubelet{Host: precond.HostOf(want, id), due: h.KubeletSettings.Due}, true, rank
		}
	}
	next.upgrading = found && slices.ContainsFunc(want.IDs(), func(id model.HostID) bool {
		return precond.ChangesMinor(have.At(id), want.At(id), model.Kubelet)
	})
	return next, found
}

// awaited returns the error for a step that waits for this one.
func (s ConfigureKubelet) awaited(c model.Cluster) error {
	what := fmt.Sprintf("the kubelet on %s does not have its new settings yet", s.ID)
	if c.Hosts[s.ID].KubeletSettings.Failing {
		what = fmt.Sprintf("the kubelet on %s has to work first", s.ID)
	}
	if err := s.Reach(c); err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	return errors.New(what)
}

// KubeletsConfigured returns an error until the kubelets of an adopted cluster run with the settings in the cluster file.
func KubeletsConfigured(have, want model.Cluster) error {
	if next, found := nextToConfigure(have, want); found {
		return next.awaited(have)
	}
	if !model.Same(have.Addons[goal.KubeletAddon], model.Valid(model.Older)) {
		return nil
	}
	for _, id := range want.Order() { // the nodes that quorate has added
		if h := have.Hosts[id]; h.Up() && !h.Origin.Found() && h.Node.Registered.Is(true) && h.Roles.Node() &&
			!Fits(&h, want.At(id), model.Kubelet) && !precond.Skips(&h, want.At(id), model.Kubelet) {
			return ConfigureKubelet{Host: precond.HostOf(want, id)}.awaited(have)
		}
	}
	return nil
}

package nodes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/util/lists"
)

// dnsGrace is the part of a drain's timeout that is reserved for the last DNS pod to terminate.
const dnsGrace = 30 * time.Second

// Drain cordons a node and evicts its pods, respecting their disruption budgets.
type Drain struct {
	precond.Host
	Upgrades bool // the drain is for a kubelet upgrade, not a removal
}

func (s Drain) About() plan.About {
	about := plan.About{Kind: "drain", Host: s.ID, Title: "drain", Why: whyLeaving, Limit: plan.DrainLimit, ChangesObjects: true}
	about.Drains = true
	if s.Upgrades {
		about.Why = "its kubelet changes minor version"
	}
	return about
}

func (s Drain) Need(c model.Cluster) error {
	h := c.Hosts[s.ID]
	if err := s.Reach(c); err != nil && (h.Up() || c.Conflict != "" || !s.Undrained(h)) { // eviction needs only the API
		return err
	}
	switch {
	case len(c.Serving()) == 0:
		return precond.NoAPI(c, "")
	case !h.Node.Registered.Is(true):
		return errors.New("it is not a node")
	case h.Up() && !h.Runs(model.Kubelet):
		return errors.New("its kubelet is not running")
	}
	for id, o := range c.Hosts {
		if id != s.ID && o.Roles.Node() && o.Up() && o.Node.Registered.Is(false) {
			return errors.New("not all nodes that could take its pods are ready yet")
		}
	}
	if !s.OthersTakePods(c) {
		return errors.New("there is no other node to take its pods")
	}
	if s.Upgrades && (h.Spares != s.Want.Spares || model.Differs(h.Binaries, s.Want.Binaries)) {
		return errors.New("its new binaries are not installed yet")
	}
	if s.Upgrades && h.Roles.Has(model.ControlPlane) && !h.Ready.Is(true) {
		return errors.New("its API server, which is used to drain it, must be ready first")
	}
	if s.Upgrades {
		return s.NoneTooOld(c, &h, s.Want.Components[model.Kubelet].Version, false)
	}
	return nil
}

func (s Drain) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) { h.Node.Drained, h.Node.Configured = model.Is(true), model.Is(false) })
}

func (s Drain) Interim(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) { h.Node.Configured = model.Is(false) })
}

func (s Drain) Do(ctx context.Context, e remote.Env) error {
	err := s.evict(ctx, e)

	// Another step may restart the API server that it uses.
	disconnected := errors.As(err, new(*url.Error)) && !errors.Is(err, host.ErrUnreachable)
	if disconnected && len(e.Have.Serving()) > 1 && time.Now().Before(e.Drain.Until) {
		return remote.NotYet("%w", err)
	}
	return err
}

func (s Drain) evict(ctx context.Context, e remote.Env) error {
	c, err := e.API(ctx)
	if err != nil {
		return err
	}
	node := string(s.ID)
	status, err := c.Node(ctx, node)
	if err != nil {
		return err
	}
	pods, err := c.PodsOn(ctx, status)
	if err != nil {
		return err
	}
	if naked := named(pods, func(p kubeapi.Pod) bool { return p.Naked && !p.Ending }); naked != "" && !e.Drain.Force {
		return fmt.Errorf("%w: no controller would recreate these pods: %s; move or delete them, or use --force-drain, which "+
			"deletes them", remote.ErrBlocked, naked)
	}
	if err := s.awaitSuccessors(e, pods, func(id model.HostID) (bool, error) { return c.NodeReady(ctx, string(id)) }); err != nil {
		return err
	}
	changed, err := c.Cordon(ctx, node)
	if err != nil {
		return err
	}
	evict := c.EvictSparingDNS
	if status.Silent || time.Until(e.Drain.Until) < dnsGrace {
		evict = c.Evict
	}
	var stay []string
	for _, p := range pods {
		why := "it is terminating"
		if !p.Ending {
			if why, err = evict(ctx, p); err != nil {
				return err
			}
		}
		why = cmp.Or(why, "it is terminating")
		stay = append(stay, fmt.Sprintf("%s (%s)", p, why))
	}
	switch {
	case len(stay) > 0 && status.Silent: // no kubelet will terminate them
		e.Say("%s: its kubelet no longer reports to the API; not waiting for these pods: %s", s.ID, strings.Join(stay, ", "))
		return c.GiveUpDrain(ctx, node)
	case len(stay) == 0 && changed:
		return remote.NotYet("a pod may still be arriving")
	case len(stay) == 0:
		return nil
	case time.Now().Before(e.Drain.Until):
		return remote.NotYet("pods remaining: %s", strings.Join(stay, ", "))
	case !e.Drain.Force:
		return fmt.Errorf("%w: drain timed out; pods remaining: %s; the node stays cordoned. "+
			"Make room for them, or use a longer --drain-timeout, or --force-drain, which proceeds without them", remote.ErrBlocked,
			strings.Join(stay, ", "))
	}
	e.Say("%s: drain timed out; proceeding without: %s", s.ID, strings.Join(stay, ", "))
	return c.GiveUpDrain(ctx, node)
}

// awaitSuccessors keeps the pods of a worker that is being removed running until a remaining worker is Ready. A plan cannot tell when that
// will be, because it depends on the network plugin.
func (s Drain) awaitSuccessors(e remote.Env, pods []kubeapi.Pod, ready func(model.HostID) (bool, error)) error {
	if h := e.Have.At(s.ID); s.Upgrades || len(pods) == 0 || !h.Node.Ready.Is(true) || h.Runs(model.APIServer) {
		return nil
	}
	var notReady []model.HostID
	for _, id := range e.Have.IDs() {
		switch h := e.Have.Hosts[id]; {
		case id == s.ID || !h.Roles.Has(model.Worker):
		case h.Node.Ready.Is(true):
			return nil
		case h.Up() && h.Node.Registered.Is(true):
			if is, err := ready(id); is || err != nil { // the observation does not change while a step waits
				return err
			}
			notReady = append(notReady, id)
		}
	}
	why := "no remaining worker is Ready to take its pods: " + plan.Hosts(notReady)
	switch {
	case len(notReady) == 0:
	case time.Now().Before(e.Drain.Until):
		return remote.NotYet("%s", why)
	case !e.Drain.Force:
		return fmt.Errorf("%w: %s. Find the cause with quorate doctor and try again, or use --force-drain, which evicts the pods "+
			"anyway", remote.ErrBlocked, why)
	}
	return nil
}

func named(pods []kubeapi.Pod, which func(kubeapi.Pod) bool) string {
	return strings.Join(lists.Map(lists.Where(pods, which), kubeapi.Pod.String), ", ")
}

package step

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/client/etcd/drain"
	"quorate.dev/quorate/internal/config/feature"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/util/lists"
)

// members is the exclusive resource that serializes changes to etcd's membership.
const members = "etcd members"

// AddLearner adds a prepared host as a learner. It replicates the data without voting, so nothing depends on it until it has caught up.
type AddLearner struct{ on }

func (s AddLearner) About() plan.About {
	return plan.About{Kind: "add-learner", Host: s.ID, Title: "add as etcd learner", Why: "it becomes a voter once it has caught up",
		Exclusive: members}
}

func (s AddLearner) Need(c model.Cluster) error {
	if err := s.Prepared(c); err != nil {
		return err
	}
	h := c.Hosts[s.ID]
	switch {
	case !c.Quorum(""):
		return precond.NoQuorum(c, "")
	case !model.Same(h.Certs, s.Want.Certs):
		return errors.New("its certificates have not been issued yet")
	case s.Unmarked(c):
		return errors.New("it is not marked as joining yet")
	case !h.Etcd.Data.Is(false):
		return errors.New("its old etcd data must be moved aside first")
	}
	if other, ok := c.Learner(); ok && other != s.ID {
		return precond.NotYet(c, other, fmt.Sprintf("%s is currently the learner; etcd allows only one at a time", other))
	}
	// etcd adds no member while a voter is down (etcdserver: mayAddMember, with strict-reconfig-check).
	for _, id := range c.Critical() {
		if v := c.Hosts[id]; v.Etcd.Member.Is(model.Voter) && !(v.Up() && v.Etcd.Healthy.Is(true)) {
			return precond.NotYet(c, id, fmt.Sprintf("etcd cannot add a member while the member on %s is not serving", id))
		}
	}
	return s.KeptOut(c)
}

func (s AddLearner) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) {
		if h.Etcd.Member.Or(model.NoMember) == model.NoMember {
			h.Etcd.Member = model.Is(model.Learner)
		}
	})
}

func (s AddLearner) Interim(c *model.Cluster) { s.Effect(c) }

// Promote makes a learner a voter once it has caught up.
type Promote struct{ on }

func (s Promote) About() plan.About {
	return plan.About{Kind: "promote", Host: s.ID, Title: "promote etcd learner to voter", Exclusive: members}
}

func (s Promote) Need(c model.Cluster) error {
	if err := s.Reach(c); err != nil {
		return err
	}
	h := c.Hosts[s.ID]
	switch {
	case !h.Etcd.Member.Is(model.Learner):
		return errors.New("it is not a learner")
	case !h.Runs(model.Etcd) || !h.Etcd.Healthy.Is(true):
		return errors.New("it has not caught up yet")
	case !c.Quorum(""):
		return precond.NoQuorum(c, "")
	}
	return nil
}

func (s Promote) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) { h.Etcd.Member = model.Is(model.Voter) })
}

func (s Promote) Interim(c *model.Cluster) { s.Effect(c) }

// RemoveMember removes a host from etcd's member list.
type RemoveMember struct {
	on
	why string
}

func (s RemoveMember) About() plan.About {
	return plan.About{Kind: "remove-member", Host: s.ID, Title: "remove from etcd", Why: s.why, Exclusive: members}
}

func (s RemoveMember) Need(c model.Cluster) error {
	if c.Conflict != "" {
		return precond.Operator(c.Conflict)
	}
	if why := feature.RemoveMember.Refusal(c.Origins); why != "" {
		if c.At(s.ID).Runs(model.APIServer) { // the rest of the plan would remove only half of the host
			return precond.Operator(why)
		}
		return plan.CauseError{Host: s.ID, What: why}
	}
	if !c.Quorum("") {
		return precond.NoQuorum(c, ", so its membership cannot change")
	}
	after := c.Clone()
	if s.Effect(&after); !after.Quorum("") {
		return errors.New("without it etcd would have no quorum; another member must come back or join first")
	}
	if h := c.Hosts[s.ID]; h.Up() && h.Runs(model.APIServer) && s.Want.Roles == 0 {
		return errors.New("its API server is still running")
	}
	if c.Hosts[s.ID].Up() && s.Want.Roles == 0 {
		return s.Unused(c)
	}
	return nil // no client can use a dead member, and removing it lowers the quorum
}

func (s RemoveMember) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) {
		h.Etcd.Member, h.Move.OldPeerURL = model.Is(model.NoMember), false
		if h.Etcd.Healthy.Known() {
			h.Etcd.Healthy = model.Is(false)
		}
	})
}

func (s RemoveMember) Interim(c *model.Cluster) { s.Effect(c) }

// SetAside stops etcd on a host that is not a member, and moves its old data to the backups. A local API server that does not count as
// ready may be serving that data, so it is stopped too, and starts with empty caches once the host has joined.
type SetAside struct{ on }

func (s SetAside) About() plan.About {
	return plan.About{Kind: "set-aside", Host: s.ID, Title: "move old etcd data aside",
		Why: "it belongs to a removed member; backed up under " + layout.Quorate().Kept}
}

func (s SetAside) Need(c model.Cluster) error {
	if err := cmp.Or(s.Reach(c), s.MarkedFirst(c)); err != nil {
		return err
	}
	if !c.Hosts[s.ID].Etcd.Member.Is(model.NoMember) || !c.Quorum("") {
		return errors.New("etcd has not confirmed that it is no longer a member")
	}
	return learned(s.on, c)
}

func (s SetAside) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) {
		if !h.Etcd.Data.Is(false) {
			h.Components[model.Etcd].Running = model.Is("") // clear the reason for its failure along with its data
		}
		h.Etcd.Data, h.Etcd.Bootstrapped, h.Etcd.Healthy, h.Etcd.DataLost = model.Is(false), model.Is(true), model.Is(false), false
		h.Etcd.Damaged = false
		stopStale(h)
	})
}

func (s SetAside) Interim(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) {
		h.Etcd.Data, h.Etcd.Bootstrapped = model.Unknown[bool]("being moved"), model.Is(true)
		stopStale(h)
	})
}

// stale returns the services that SetAside stops besides etcd.
func stale(h model.Host) []model.Component {
	if h.Ready.Is(true) || !h.Runs(model.APIServer) && !h.Components[model.APIServer].Pod { // a static pod may start at any moment
		return nil
	}
	return []model.Component{model.APIServer, model.ControllerManager, model.Scheduler}
}

func stopStale(h *model.Host) {
	services := stale(*h)
	for _, v := range append(services, model.Etcd) {
		ended(h, v)
	}
	if len(services) > 0 {
		h.Ready, h.ServesName, h.EtcdVia = model.Is(false), model.Is(false), model.Is(model.Route{})
	}
}

// listed finds the host in etcd's current member list: by peer URL, or by its observed member ID, because it may have moved or left the
// file. Names do not count: a member that never started has none, and an adopted one may have another host's.
func listed(ctx context.Context, e remote.Env, c *etcd.Client, id model.HostID) (etcd.Member, bool, error) {
	members, err := c.Members(ctx)
	if err != nil {
		return etcd.Member{}, false, err
	}
	h, named := e.Goal.Hosts[id]
	seen, known := e.Listed[id]
	for _, m := range members {
		if named && slices.Contains(m.PeerURLs, e.Goal.Layout.Etcd.PeerURL(h.Node.Address)) || known && m.ID == seen.ID {
			return m, true, nil
		}
	}
	return etcd.Member{}, false, nil
}

// soon wraps etcd's two "too early" errors in ErrNotYet.
func soon(err error) error {
	if errors.Is(err, etcd.ErrNotCaughtUp) || errors.Is(err, etcd.ErrNotSettled) {
		return fmt.Errorf("%w: %w", remote.ErrNotYet, err)
	}
	return err
}

func (s AddLearner) Do(ctx context.Context, e remote.Env) error {
	h, err := e.Desired(s.ID)
	if err != nil {
		return err
	}
	c, err := e.Etcd(ctx)
	if err != nil {
		return err
	}
	_, err = c.AddLearner(ctx, e.Goal.Layout.Etcd.PeerURL(h.Node.Address))
	return soon(err)
}

func (s Promote) Do(ctx context.Context, e remote.Env) error {
	c, err := e.Etcd(ctx)
	if err != nil {
		return err
	}
	m, there, err := listed(ctx, e, c, s.ID)
	if err != nil {
		return err
	}
	if !there {
		return fmt.Errorf("%s is not on etcd's member list", s.ID)
	}
	return soon(c.Promote(ctx, m.ID))
}

// Do implements Action. If the member is the leader, it transfers leadership first, so that clients do not wait for an election.
func (s RemoveMember) Do(ctx context.Context, e remote.Env) error {
	c, err := e.Etcd(ctx)
	if err != nil {
		return err
	}
	m, there, err := listed(ctx, e, c, s.ID)
	if err != nil || !there {
		return err
	}
	// Save a snapshot first, so that the removal can be undone.
	at, err := remote.Leader(ctx, e, c)
	if err != nil {
		return err
	}
	keeper := at
	if voters := remote.StayingVoters(e, s.ID); len(voters) > 0 {
		keeper = voters[0] // not on a host that is being removed
	}
	h := e.On(keeper)
	if h == nil {
		return fmt.Errorf("save a snapshot first: %s, the etcd leader, is not connected", keeper)
	}
	snap, err := etcd.SaveSnapshot(ctx, h, e.Goal.Layout)
	if err != nil {
		return err
	}
	e.Say("%s: snapshot %s (%s)", keeper, snap.Path, snap)
	if e.Have.Hosts[s.ID].Etcd.Healthy.Is(true) && s.Want.Roles == 0 {
		staying := lists.Where(drain.Balancers(e.Have, "", e.Goal.Layout, e.On), func(b drain.Balancer) bool {
			return precond.Stays(e.Have.Hosts[model.HostID(b.Name())])
		})
		drain.Await(ctx, string(s.ID), staying, e.Say)
	}
	if at == s.ID {
		if err := remote.TransferLeadership(ctx, e, s.ID, c); err != nil {
			return fmt.Errorf("transfer leadership before it is removed: %w", err)
		}
	}
	return soon(c.Remove(ctx, m.ID))
}

func (s SetAside) Do(ctx context.Context, e remote.Env) error {
	at := e.Goal.Layout
	services := []string{at.Unit(model.Etcd)}
	for _, v := range stale(e.Have.Hosts[s.ID]) {
		services = append(services, at.Unit(v))
	}
	kept, err := remote.ShDetached(ctx, e, "move old etcd data aside", "set-aside", service.Script(at, `k=$AT_KEPT/$(date -u +%Y%m%dT%H%M%SZ)
stop_services "$@"
d=$k$AT_ETCD_DATA; mkdir -p -m 700 "$d"
[ -e $AT_ETCD_DATA/member ] && mv $AT_ETCD_DATA/member "$d/"
for f in $AT_ETCD_LOG/*.wal; do [ ! -f "$f" ] || { mkdir -p "$k$AT_ETCD_LOG" && mv "$f" "$k$AT_ETCD_LOG/"; }; done
install -D -m 0644 /dev/null $AT_BOOTSTRAPPED; echo "$d"`), services...)
	if err != nil {
		return remote.WithStderr(err)
	}
	e.Keep("etcd data", kept)
	return nil
}

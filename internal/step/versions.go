package step

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"

	"quorate.dev/quorate/internal/addon"
	"quorate.dev/quorate/internal/etcd"
	"quorate.dev/quorate/internal/goal"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/plan"
	"quorate.dev/quorate/internal/release"
	"quorate.dev/quorate/internal/workload"
)

// Versions change one component after the other, each in the step that restarts it: API
// servers first, then what asks them. A kubelet is never newer than an API server, and a
// node whose kubelet gets another minor is drained before.

// changes says that a component that is there is to become another version.
func changes(have, want *model.Host, v model.Component) bool {
	is, shall := have.Components[v].Version, want.Components[v].Version
	return is != "" && shall != "" && is != shall
}

func changesMinor(have, want *model.Host, v model.Component) bool {
	return changes(have, want, v) && !sameMinor(have.Components[v].Version, want.Components[v].Version)
}

func sameMinor(a, b string) bool { return release.Series(a) == release.Series(b) }

// nextMinor says that a minor is the one after another.
func nextMinor(is, shall string) bool { return release.Minor(shall) == release.Minor(is)+1 }

// Behind is a cluster on paper as it would be observed for a goal with other versions.
func Behind(have, want model.Cluster) model.Cluster {
	have = have.Clone()
	if have.Origin.Has(model.StoredConfigRules) {
		have.Addons[addon.AddonKubeadm] = model.Valid("lacks the versions")
	}
	for id, w := range want.Hosts {
		have.Edit(id, func(h *model.Host) {
			for v := range model.NumComponents {
				if changes(h, &w, v) {
					h.Components[v].Disk, h.Components[v].Running = model.Is(workload.OtherProgram), model.Is(workload.OtherProgram)
				}
			}
		})
	}
	return have
}

// inTurn is the order in which components may become the wanted version.
func (o on) inTurn(c model.Cluster, h *model.Host, v model.Component) error {
	if h.Spares != o.Want.Spares && h.Components[v].Version != o.Want.Components[v].Version {
		return errors.New("its new programs are not there yet")
	}
	switch v {
	case model.Etcd:
		if changes(h, o.Want, v) && h.Runs(v) && (votes(*h) || !goesBack(h, o.Want, v)) { // one that is down starts in any case
			return allMembersServe(c)
		}
	case model.APIServer:
		if h.Ready.Is(true) && (goesBack(h, o.Want, model.ControllerManager) || goesBack(h, o.Want, model.Scheduler)) {
			return errors.New("the controller-manager and scheduler that ask it go back first")
		}
		if changes(h, o.Want, v) {
			return o.noneTooOld(c, h, o.Want.Components[v].Version, true)
		}
	case model.ControllerManager, model.Scheduler:
		if changes(h, o.Want, v) && changes(h, o.Want, model.APIServer) && !goesBack(h, o.Want, v) {
			return errors.New("the API server that it asks gets the new version first")
		}
		if changes(h, o.Want, v) && c.Origin.Has(model.ControllersRoam) {
			return o.noneTooOld(c, h, o.Want.Components[v].Version, false)
		}
	case model.Kubelet, model.KubeProxy:
		if err := o.noneTooOld(c, h, o.Want.Components[v].Version, false); err != nil {
			return err
		}
		if changes(h, o.Want, v) && len(pointKubelet(h, o, c)) > 0 {
			return errors.New("it is led to the endpoint first")
		}
		if o.drainsFirst(c, h) {
			return errors.New("its node is drained first, when it is its turn")
		}
		return o.podsSettled(h)
	}
	return nil
}

// allMembersServe: a member's restart for another version waits for those that are down.
func allMembersServe(c model.Cluster) error {
	for _, id := range c.Critical() {
		if h := c.Hosts[id]; h.Roles.Has(model.EtcdHost) && !votes(h) {
			return notYet(c, id, fmt.Sprintf("the etcd member of %s does not serve", id))
		}
	}
	return nil
}

// noneTooOld says that no API server is older than what a program of this version may
// meet: another API server may be one minor older, the one that a kubelet asks may not.
func (o on) noneTooOld(c model.Cluster, h *model.Host, version string, another bool) error {
	if version == "" {
		return nil
	}
	for _, id := range c.Critical() {
		other := c.Hosts[id]
		is := other.Components[model.APIServer].Version
		switch {
		case is == version || !other.Roles.Has(model.ControlPlane):
		case is == "" && !other.Up() && (changes(h, o.Want, model.APIServer) || changes(h, o.Want, model.Kubelet)):
			return notYet(c, id, fmt.Sprintf("the version of the API server on %s is not known", id))
		case is == "" || sameMinor(is, version) || release.Compare(is, version) > 0:
		case !another || !nextMinor(is, version):
			return fmt.Errorf("the API server on %s is still %s", id, is)
		}
	}
	return nil
}

// drainsFirst says that pods are to leave the node before its kubelet gets another
// minor. Where no other node could take them they stay, and go on.
func (o on) drainsFirst(c model.Cluster, h *model.Host) bool {
	return changesMinor(h, o.Want, model.Kubelet) && o.undrained(*h) && c.PodsCanMove(o.ID)
}

// makeRoom proposes to drain the next nodes whose kubelets get another minor, as those before
// them take pods again: a control plane alone, workers as many as the file allows.
func makeRoom(have, want model.Cluster) (steps []plan.Step) {
	var closed, open []model.HostID
	for _, id := range want.Order() {
		if h := have.Hosts[id]; h.Up() && h.Node.Registered.Is(true) && h.Node.Configured.Is(false) {
			closed = append(closed, id)
		} else if hostOf(want, id).drainsFirst(have, &h) {
			open = append(open, id)
		}
	}
	turn := append(closed, open...)
	for i, id := range turn {
		if i > 0 && (i >= want.Batch || want.IsCritical(id) || want.IsCritical(turn[0])) {
			break
		}
		if h, at := have.Hosts[id], hostOf(want, id); at.drainsFirst(have, &h) {
			steps = append(steps, Drain{at, true})
		}
	}
	return steps
}

// beginsUpgrade says that a step gives the first of the cluster's API servers, or of its
// members of etcd, another version. An etcd that does not serve waits for no snapshot.
func beginsUpgrade(c model.Cluster, have, want *model.Host, v model.Component) bool {
	if !changes(have, want, v) || !(v == model.APIServer && (have.Ready.Is(true) || votes(*have)) || v == model.Etcd && votes(*have)) {
		return false
	}
	_, begun := anyone(c, func(h model.Host) bool { return h.Components[v].Version == want.Components[v].Version })
	return !begun && !c.EtcdOrigin.Has(model.AskedOnly)
}

// saveBefore saves what is left when all other ways back are closed.
func saveBefore(ctx context.Context, e Env) error {
	on, found := anyone(e.Have, func(h model.Host) bool { return votes(h) && h.Roles.Has(model.EtcdHost) })
	if !found || e.On(on) == nil {
		return fmt.Errorf("%w: a snapshot comes first, and no member of etcd could be asked for it", ErrNotYet)
	}
	snap, err := etcd.SaveSnapshot(ctx, e.On(on), e.Goal.Layout)
	if err == nil {
		e.Say("%s: snapshot %s (%s)", on, snap.Path, snap)
	}
	return err
}

// etcdSettled waits until a member stores its data as its minor does, which it begins some seconds
// after the last member has got that minor. The next one could not read it before.
func (s Run) etcdSettled(ctx context.Context, e Env) error {
	have := e.Have.Hosts[s.ID]
	if s.Set[0] != model.Etcd || !votes(have) || !changesMinor(&have, s.Want, model.Etcd) || goesBack(&have, s.Want, model.Etcd) {
		return nil
	}
	c, err := e.EtcdOn(ctx, s.ID)
	if err != nil {
		return err
	}
	is, err := c.Status(ctx)
	if err == nil && release.Minor(is.Version) >= 6 && !sameMinor(is.Storage, is.Version) {
		return fmt.Errorf("%w: its etcd %s still stores its data as the minor before does", ErrNotYet, is.Version)
	}
	return err
}

// movePrograms leads the links of the step's components to the wanted versions. The old
// processes go on with what they are.
func (s Run) movePrograms(ctx context.Context, e Env, h *goal.Host, have *model.Host) error {
	for _, v := range s.Set {
		if err := s.replace(ctx, e, v); err != nil {
			return err
		}
	}
	var args []string
	for at, to := range e.Goal.Links(h) {
		if v, moves := h.MovedBy(path.Base(at)); moves && slices.Contains(s.Set, v) && have.Components[v].Disk.Is(workload.OtherProgram) {
			args = append(args, at, to, "")
		}
	}
	if len(args) == 0 {
		return nil
	}
	_, err := sh(ctx, e, "", linkScript, args...)
	return err
}

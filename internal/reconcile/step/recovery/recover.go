package recovery

import (
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/addons"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/util/lists"
)

//go:embed recover.sh
var recoverScript string

// recovering runs a subcommand of recover.sh. Given a unit name, it keeps running if the connection is lost, and a repeated call waits
// for it.
func recovering(ctx context.Context, e remote.Env, unit, doing, verb string, args ...string) (string, error) {
	text, args := recoverScript, append([]string{verb}, args...)
	if verb == "stage" && e.Recovery.From == "" && e.Goal.Layout.Origins.Cloned(model.Etcd) {
		u, err := remote.ReadUnit(ctx, e.Host, e.Goal.Layout.Service(model.Etcd), model.Etcd)
		if err != nil {
			return "", err
		}
		flags, client := u.ResolvedFlags(), e.Goal.Layout.PKI.EtcdClient
		pair := []string{cmp.Or(flags.One("cert-file"), client.Cert), cmp.Or(flags.One("key-file"), client.Key)} // for the temporary member
		text = `SERVER_CERT=$1 SERVER_KEY=$2 PEER_CERT=$1 PEER_KEY=$2 CLIENT_CERT=$AT_ETCD_CLIENT_CERT CLIENT_KEY=$AT_ETCD_CLIENT_KEY
shift 2
` + text
		args = append(pair, args...)
	}
	if e.Goal.Layout.Origins.Cloned(model.Etcd) {
		text = "GUARD=" + remote.EtcdGuard(e.Goal.Layout) + "\n" + text
	}
	script := host.Script{What: doing, Text: recoverVerbs(e.Goal.Layout, text), Args: args, Unit: unit}
	if verb == "stage" || verb == "keep" {
		script.Data = []string{e.Goal.Layout.Etcd.Data, cmp.Or(e.Recovery.Path, e.Goal.Layout.Own.Restore)}
	}
	out, err := host.Output(ctx, e.Host, script)
	return out, remote.WithStderr(err)
}

// recoverVerbs prefixes the text of recover.sh with the paths that it needs.
func recoverVerbs(at layout.Layout, text string) string {
	client, server, peer := at.PKI.Leaf(pki.EtcdHealthcheckClient), at.PKI.Leaf(pki.EtcdServer), at.PKI.Leaf(pki.EtcdPeer)
	certs := fmt.Sprintf("CLIENT_CERT=%s CLIENT_KEY=%s SERVER_CERT=%s SERVER_KEY=%s PEER_CERT=%s PEER_KEY=%s\n",
		client.Cert, client.Key, server.Cert, server.Key, peer.Cert, peer.Key)
	return service.Script(at, certs+text)
}

// recovered is what the steps of a recovery have in common.
type recovered struct {
	precond.Host
	Recovery model.Recovery
	At       model.HostID // the survivor
}

// chosen is the precondition of every step after ChooseSurvivor.
func (s recovered) chosen(c model.Cluster) error {
	if err := s.Reach(c); err != nil {
		return err
	}
	h := c.Hosts[s.At]
	switch {
	case !h.Up():
		return plan.Unreached(c, s.At)
	case h.Etcd.Recovery.Chosen.ID != s.Recovery.ID:
		return fmt.Errorf("%s has not recorded the recovery yet", s.At)
	}
	return nil
}

// parties returns the reachable critical hosts that belong to the cluster being recovered.
func parties(c model.Cluster) []model.HostID {
	return lists.Where(c.Critical(), func(id model.HostID) bool { return new(c.Hosts[id]).IsParty() })
}

// still returns an error if a host other than but still runs one of the services. The survivor is exempt once the new data is in place,
// because its services then use that, even after a reboot.
func (s recovered) still(c model.Cluster, but model.HostID, services ...model.Component) error {
	for _, id := range parties(c) {
		if id == s.At && c.Hosts[id].Etcd.Recovery.InPlace {
			continue
		}
		for _, v := range services {
			if h := c.Hosts[id]; id != but && precond.MayRun(&h, v) {
				return fmt.Errorf("%s is still running on %s", v, id)
			}
		}
	}
	return nil
}

// Rule proposes the remaining steps of the recovery in progress.
func Rule(have, want model.Cluster) (out []plan.Step) {
	r, at, ok := have.Recovering(want)
	if !ok {
		return nil
	}
	step := func(id model.HostID) recovered {
		return recovered{precond.HostOf(want, id), r, at}
	}
	e := have.Hosts[at].Etcd
	if e.Recovery.Aside && e.Recovery.Chosen.ID != r.ID && !e.Recovery.InPlace {
		out = append(out, KeepReplaced{step(at).Host})
	}
	if e.Recovery.Chosen.ID != r.ID && !e.Recovery.InPlace {
		out = append(out, ChooseSurvivor{step(at)})
	}
	out = append(out, setUpNewHosts(have, want, step(at))...)
	for _, id := range parties(have) {
		h := have.Hosts[id]
		if id == at && e.Recovery.InPlace {
			continue
		}
		if runsControlPlane(&h) {
			out = append(out, StopControlPlane{step(id)})
		}
		if precond.MayRun(&h, model.Etcd) {
			out = append(out, StopEtcd{step(id), id == at && h.Etcd.Healthy.Is(true)})
		}
	}
	if !e.Recovery.InPlace {
		out = append(out, StageData{step(at)}, PutFence{step(at)}, SwapData{step(at)})
	} else {
		out = append(out, PutFence{step(at)})
	}
	for _, id := range parties(have) {
		if id != at {
			out = append(out, Supersede{step(id)})
		}
	}
	return append(out, StartSurvivor{step(at)}, Supersede{step(at)})
}

// UnlessRecovering disables the rules during a recovery. The cluster file is applied after it.
func UnlessRecovering(rules ...plan.Rule) plan.Rule {
	return func(have, want model.Cluster) (out []plan.Step) {
		if _, _, ok := have.Recovering(want); ok {
			return nil
		}
		for _, rule := range rules {
			out = append(out, rule(have, want)...)
		}
		return out
	}
}

// ChooseSurvivor records on a host that etcd is recovered there, from its data or from a snapshot. It runs before anything is stopped or
// moved aside, so that a later run resumes with the same choice.
type ChooseSurvivor struct{ recovered }

func (s ChooseSurvivor) About() plan.About {
	title := "record that etcd is recovered here from this member's data"
	if !s.Recovery.Own {
		title = "record that etcd is recovered here from a snapshot"
	}
	return plan.About{Kind: "choose-survivor", Host: s.ID, Title: title}
}

func (s ChooseSurvivor) Need(c model.Cluster) error {
	if err := s.Reach(c); err != nil {
		return err
	}
	if c.Hosts[s.ID].Etcd.Recovery.Aside {
		return errors.New("the data that an earlier recovery replaced is not backed up yet")
	}
	return s.allMarked(c)
}

func (s ChooseSurvivor) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) {
		if r := &h.Etcd.Recovery; r.Chosen.ID != s.Recovery.ID {
			r.Chosen, r.Staged, r.Pruned = s.Recovery, false, false
		}
	})
}

// Interim implements plan.Step. The record is written atomically.
func (s ChooseSurvivor) Interim(*model.Cluster) {}

func (s ChooseSurvivor) Do(ctx context.Context, e remote.Env) error {
	if err := storeKubeadm(ctx, e); err != nil {
		return err
	}
	return recordRecovery(ctx, e)
}

// recordRecovery signs e.Recovery and stores it on the survivor.
func recordRecovery(ctx context.Context, e remote.Env) error {
	if e.Shared == nil {
		return errNoSigner
	}
	record, err := e.Recovery.Sign(e.Shared.EtcdCA, e.Host.Name())
	if err != nil {
		return err
	}
	text, err := json.Marshal(record)
	if err != nil {
		return err
	}
	// Pass the record to the subcommand as a here-document.
	in := recoverVerbs(e.Goal.Layout, strings.TrimSuffix(recoverScript, "\"$@\"\n")+"choose <<'END'\n"+string(text)+"\nEND\n")
	_, err = host.Output(ctx, e.Host, host.Script{What: "record the recovery", Text: in})
	return remote.WithStderr(err)
}

// DropRecovery removes a recovery's record, once all reachable hosts have rejoined, or if it was abandoned before anything was replaced.
type DropRecovery struct{ precond.Host }

const dropRecoveryKind = "drop-recovery"

func (s DropRecovery) About() plan.About {
	return plan.About{Kind: dropRecoveryKind, Host: s.ID, Title: "remove the recovery record",
		Why: "the recovery is complete, or was abandoned before anything was replaced"}
}

func (s DropRecovery) Need(c model.Cluster) error {
	if err := s.Reach(c); err != nil {
		return err
	}
	r := c.Hosts[s.ID].Etcd.Recovery
	if !r.IsBinding() {
		return nil
	}
	if r.Aside {
		return errors.New("the data that it replaced is not backed up yet")
	}
	for _, id := range c.Critical() {
		if h := c.Hosts[id]; h.Up() && h.Roles.Has(model.EtcdHost) && !h.Etcd.Member.Is(model.Voter) {
			return fmt.Errorf("%s has not joined yet", id)
		}
	}
	if len(c.Serving()) == 0 {
		return precond.NoAPI(c, " yet")
	}
	return nil
}

// hold keeps the record for a reason, unless the recovery was abandoned.
func (s DropRecovery) hold(c model.Cluster, reason error) plan.Step {
	if !c.Hosts[s.ID].Etcd.Recovery.IsBinding() {
		return s
	}
	return plan.Hold(s, reason)
}

// Effect implements plan.Step. An abandoned recovery's fence is removed too, unless an earlier recovery may have created it.
func (s DropRecovery) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) {
		r := &h.Etcd.Recovery
		if r.Chosen.ID != "" && !r.IsBinding() && h.Etcd.Superseded.IsEmpty() {
			h.Etcd.Fenced, r.Unfenced = model.HostSet{}, false
		}
		if !r.Aside {
			r.Chosen, r.Staged, r.Pruned = model.Recovery{}, false, false
		}
	})
}

func (s DropRecovery) Interim(*model.Cluster) {}

func (s DropRecovery) Do(ctx context.Context, e remote.Env) error {
	h := e.Have.Hosts[s.ID]
	if !h.Etcd.Recovery.IsBinding() && h.Etcd.Superseded.IsEmpty() {
		if err := writeFence(ctx, e, nil); err != nil {
			return err
		}
	}
	_, err := recovering(ctx, e, "", "remove the recovery record", "drop")
	return err
}

// FinishRule proposes the cleanup after a recovery, and ends one that was abandoned.
func FinishRule(have, want model.Cluster) (out []plan.Step) {
	for _, id := range have.Critical() {
		h := have.Hosts[id]
		if !h.Up() {
			continue
		}
		if h.Etcd.Recovery.Aside && h.Etcd.Data.Is(true) {
			out = append(out, KeepReplaced{precond.HostOf(want, id)})
		}
		if h.Etcd.Recovery.Chosen.ID != "" {
			out = append(out, DropRecovery{precond.HostOf(want, id)}.hold(have, readdressed(have, want, h.Etcd.Recovery.Chosen)))
		}
	}
	return out
}

// readdressed requires that the restored objects have lost the previous addresses of hosts that have moved since the snapshot. Only the
// recovery's record says whose those were.
func readdressed(have, want model.Cluster, r model.Recovery) error {
	for _, name := range addons.ByKubeadm {
		if is, wanted := want.Addons[name]; r.Moved && wanted &&
			(!model.Same(have.Addons[name], is) || addons.HasOtherServer(name, have.Published, want.Published)) {
			return errors.New("the restored ConfigMaps do not have the hosts' current addresses yet")
		}
	}
	return nil
}

// storeKubeadm writes KubeadmCopy, so that apply can finish the restore without the snapshot.
func storeKubeadm(ctx context.Context, e remote.Env) error {
	if e.Goal.Recovery == nil || e.Goal.Recovery.Kubeadm == nil {
		return nil
	}
	return remote.Write(ctx, e, []host.File{{Path: remote.KubeadmCopy(e), Content: e.Goal.Recovery.Kubeadm, Mode: 0o600, Secret: true}})
}

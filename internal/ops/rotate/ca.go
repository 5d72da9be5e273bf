package rotate

import (
	"context"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/check/baseline"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/ops/apply"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/step/certs"
	"quorate.dev/quorate/internal/util/lists"
)

// CARequest is what the operator asks of a CA rotation.
type CARequest struct {
	CAs      []model.Key // none means those that are being rotated, or else all
	Now      bool        // go through all remaining phases, even if old kubeconfigs are in use
	Rollback bool
	// RestartPods and SkipPods are as in certs.CARotation.
	RestartPods, SkipPods bool
}

// PlanCAs returns a change that advances the rotation of CAs by one phase, or as far as requested.
func PlanCAs(ctx context.Context, op apply.Operation, r CARequest) (*apply.Change, error) {
	p, ob, err := op.Engine.Plan(ctx)
	if err != nil {
		return nil, err
	} else if len(p.Blocked) > 0 {
		return nil, engine.BlockedError{Plan: p}
	}
	r.CAs = sameCAs(ob.Goal.Layout.PKI, r.CAs...)
	run, refusal := r.rotation(ob.Have, isPending(ob, p, false))
	if refusal != "" {
		return nil, RefusedError(refusal)
	}
	notes, err := checkCAs(ctx, op, ob, r, run)
	if err != nil {
		return nil, err
	}
	p = op.Engine.PlanWith(ob, run.Rule)
	p.Notes = slices.Concat(p.Notes, notes, nextNotes(ob, run))
	if r.SkipPods || r.Rollback { // the plan names the pods that lose access, and a rollback is a repair
		op.AcceptLoss = []string{baseline.All}
	}
	c := op.Review(ctx, apply.Rotating, ob, p)
	if keys := advancing(ob, run); !p.Empty() && (len(keys) == 0 || keys[0] == model.KubernetesCA) {
		c.PodCheck = apply.PodsMustWork
	}
	return c, nil
}

// rotation returns where this run stops, or the reason for refusing. pending means that apply would change something.
func (r CARequest) rotation(c model.Cluster, pending bool) (run certs.CARotation, refusal string) {
	run = certs.CARotation{Back: r.Rollback, RestartPods: r.RestartPods, SkipPods: r.SkipPods}
	begun := lists.Where(model.CAKeys, func(k model.Key) bool { return c.Generations[k].Phase() != model.OneKey })
	keys := r.CAs
	if len(keys) == 0 {
		if keys = begun; len(keys) == 0 {
			keys = model.CAKeys
		}
	}
	for _, k := range keys {
		is := c.Generations[k]
		switch {
		case is.Phase() == model.OneKey && pending && unfinished(c):
			continue // a finished rotation must not be followed by another that nobody asked for
		case is.Phase() == model.OneKey && r.Rollback:
			return run, fmt.Sprintf("no rotation of the %s is under way, and a finished one cannot be rolled back", k)
		case is.Phase() == model.OneKey && pending:
			return run, "other changes are pending; run quorate apply first"
		case r.Rollback:
			run.Until[k] = is + 2*model.Generation(is.Phase())
		case r.Now:
			run.Until[k] = is.Until(model.OneKey)
		case !pending:
			run.Until[k] = is + 1
		}
	}
	return run, ""
}

// unfinished reports whether a reachable host or a ConfigMap has yet to catch up with a change to a CA.
func unfinished(c model.Cluster) bool {
	changed := lists.Where(model.CAKeys, func(k model.Key) bool { return c.Generations[k] > 0 })
	for _, h := range c.Hosts {
		for _, k := range changed {
			if h.Up() && (c.LacksCAs(&h) || h.KubeVIP.Stale || slices.ContainsFunc(k.Readers(), func(v model.Component) bool {
				is := h.Components[v]
				return is.HasOlderKeys() || is.Disk.Not("") && (!h.Runs(v) || v == model.APIServer && !h.Ready.Is(true))
			})) {
				return true
			}
		}
	}
	return c.Published.OldCAs
}

// advancing returns the CAs that a run changes.
func advancing(ob *observe.Observation, run certs.CARotation) []model.Key {
	return lists.Where(model.CAKeys, func(k model.Key) bool { return run.Until[k] > ob.Have.Generations[k] })
}

// checkCAs looks for what no plan shows. It returns notes for the operator, or a RefusedError.
func checkCAs(ctx context.Context, op apply.Operation, ob *observe.Observation, r CARequest, run certs.CARotation) ([]string, error) {
	keys := advancing(ob, run)
	if len(keys) == 0 {
		return nil, nil
	}
	api := op.Engine.AnyAPI(ctx, ob)
	if api == nil {
		return nil, RefusedError("no API server could be queried; run quorate apply first")
	}
	if why := unsupported(ob, keys); why != "" {
		return nil, RefusedError(why)
	}
	if why, err := unmanagedServer(ctx, api, ob); why != "" || err != nil {
		return nil, refusedOr(why, err)
	}
	notes, err := checkHosts(ctx, op.Hosts, ob, beginning(ob, keys))
	if err != nil || keys[0] != model.KubernetesCA {
		return notes, err
	}
	is, until := ob.Have.Generations[model.KubernetesCA], run.Until[model.KubernetesCA]
	if !r.Rollback && is.Phase() != model.UseNew {
		note, err := podsNote(ctx, api, ob, run, until >= is.Until(model.UseNew))
		if err != nil {
			return nil, err
		}
		notes = append(notes, note...)
	}
	if until.Phase() != model.OneKey {
		return notes, nil
	}
	more, err := kubeconfigNotes(ctx, op.Hosts, ob, r)
	return append(notes, more...), err
}

// checkHosts searches the hosts for what a rotation that begins would leave behind. It returns notes, or a RefusedError.
func checkHosts(ctx context.Context, hosts map[model.HostID]host.Host, ob *observe.Observation, keys []model.Key) ([]string, error) {
	if len(keys) == 0 {
		return nil, nil
	}
	left, err := checkCertsInUse(ctx, hosts, ob, keys)
	if err != nil {
		return nil, err
	}
	notes, err := otherCopies(ctx, hosts, ob, keys, true, func(pki.Signer) string {
		return "so whatever uses them cannot connect after the switch, unless you add the new CA"
	})
	for _, k := range keys {
		if same := sameCAs(ob.Goal.Layout.PKI, k); len(same) > 1 && same[0] == k {
			notes = append(notes, "one CA serves as the "+certs.CANames(same)+", and so will its replacement")
		}
	}
	return append(notes, left...), err
}

func refusedOr(why string, err error) error {
	if err != nil {
		return err
	}
	return RefusedError(why)
}

// podsNote lists the pods that must restart before the Kubernetes CA is switched. If this run switches it, that needs consent.
func podsNote(ctx context.Context, api *kubeapi.Client, ob *observe.Observation, r certs.CARotation, switches bool) ([]string, error) {
	pods, err := api.CAReaders(ctx, ob.Shared.CA)
	if err != nil {
		return nil, err
	}
	if ob.Have.Generations[model.KubernetesCA].Phase() == model.OneKey { // none can have a CA that does not exist yet
		for i, p := range pods {
			pods[i].Old = !p.Ending && p.Node != ""
		}
	}
	const most = 200
	old := certs.OldPods(pods, ob.Have)
	stay := lists.Where(old, r.Spares)
	switch {
	case len(old) == 0:
		return nil, nil
	case !switches:
		return []string{"these pods must restart between this phase and the next, because most clients read the CA only at startup: " +
			certs.PodNames(old, most)}, nil
	case len(stay) > 0 && !r.SkipPods && r.RestartPods:
		return nil, RefusedError("these pods may not trust the new CA, and are not evicted because they have no controller or belong to a " +
			"Job: " + certs.PodNames(stay, most) + "\nre-create them or let them finish, or add --skip-pods to switch anyway")
	case len(stay) > 0 && !r.SkipPods:
		return nil, RefusedError("these pods may not trust the new CA, because most clients read it only at startup: " +
			certs.PodNames(stay, most) + "\npass --restart-pods to have them evicted, or --skip-pods to switch anyway; or re-create them " +
			"yourself once both CAs are trusted")
	}
	var notes []string
	if evicted := lists.Without(old, stay); len(evicted) > 0 {
		notes = append(notes, "these pods are evicted, one of each workload at a time: "+certs.PodNames(evicted, most))
	}
	if len(stay) > 0 {
		notes = append(notes, "these pods are not restarted, and lose API access if they read the CA only at startup: "+certs.PodNames(stay,
			most))
	}
	if services := lists.Where(stay, func(p kubeapi.CAReader) bool { return p.Services }); len(services) > 0 {
		notes = append(notes, "changes to Services and their endpoints may not take effect until you restart these pods, and status "+
			"and doctor may not detect that: "+certs.PodNames(services, most))
	}
	return notes, nil
}

// nextNotes tells the operator what to do after this run.
func nextNotes(ob *observe.Observation, run certs.CARotation) (notes []string) {
	keys := advancing(ob, run)
	if len(keys) == 0 {
		return []string{"this only finishes the phase that was begun; to go on from there, run the command again afterwards"}
	}
	if keys[0] == model.KubernetesCA {
		c := ob.Have
		if on := lists.Where(c.KubeVIPNodes(), func(id model.HostID) bool { return !c.Hosts[id].KubeVIP.Updated }); len(on) > 0 {
			notes = append(notes, "kube-vip on "+model.Join(on, ", ")+" does not mount admin.conf or super-admin.conf as a file, so it is not "+
				"restarted; after each phase, make sure that its kubeconfig is current, and restart it")
		}
		switch run.Until[model.KubernetesCA].Phase() {
		case model.AcceptBoth:
			notes = append(notes, "before the next phase, give every client outside the cluster both CA certificates, for example with "+
				"quorate kubeconfig: one that trusts only the old CA cannot connect after the switch")
		case model.UseNew:
			notes = append(notes, "kubeconfigs that trust only the old CA stop working now. Before the next phase, issue all kubeconfigs "+
				"again with quorate kubeconfig, because their client certificates are from the old CA")
		}
	}
	if slices.ContainsFunc(keys, func(k model.Key) bool { return run.Until[k].Phase() != model.OneKey }) {
		return append(notes, "afterwards, run the command again for the next phase, or with --rollback to return to the old CA")
	}
	if run.Back {
		return notes
	}
	return append(notes, "a restore onto new hosts will need the new keys; afterwards, run: quorate etcd snapshot save --with-keys")
}

package rotate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/ops/apply"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/step"
	"quorate.dev/quorate/internal/reconcile/step/certs"
	"quorate.dev/quorate/internal/util/lists"
)

// PlanExtension returns a change that gives CAs a later expiry date, spec.pki.caDays from now. A CA that would gain less than a day is left
// alone, so repeating the command only finishes an interrupted run.
func PlanExtension(ctx context.Context, op apply.Operation, r CARequest) (*apply.Change, error) {
	p, ob, err := op.Engine.Plan(ctx)
	switch {
	case err != nil:
		return nil, err
	case len(p.Blocked) > 0 && (ob.Have.ExpiredCA.Why == "" || ob.Have.Conflict != ""):
		return nil, engine.BlockedError{Plan: p}
	case ob.Shared == nil:
		return nil, RefusedError("no reachable control plane node has the cluster's keys")
	}
	now := time.Now()
	x, notes, err := extension(ob, r.CAs, now)
	if err != nil {
		return nil, err
	}
	pending := !step.OnlyRecords(p)
	if pending && ob.Have.ExpiredCA.Why == "" {
		if !unfinished(ob.Have) {
			return nil, RefusedError("other changes are pending; run quorate apply first")
		}
		if len(x.CAs) > 0 {
			x.CAs, notes = nil, append(notes, "this only finishes an earlier change to the CAs; to extend them, run the command again afterwards")
		}
	}
	more, err := checkExtension(ctx, op, ob, x, now)
	if err != nil {
		return nil, err
	}
	p = op.Engine.PlanWith(ob, x.Rule)
	pods := oldTrust{op.Engine, r.RestartPods}
	podNotes, evicts := pods.planNotes(ctx, ob, slices.Contains(x.CAs, model.KubernetesCA), now)
	repairs := pending || ob.Have.ExpiredCA.Why != ""
	if evicts && !repairs {
		found, err := reviewPodRestart(ctx, op, ob)
		if err != nil {
			return nil, err
		}
		podNotes = append(podNotes, found...)
	}

	p.Notes = slices.Concat(p.Notes, notes, more, podNotes)
	c := op.Review(ctx, apply.Rotating, ob, p)
	c.Then = pods.finish
	if r.RestartPods || slices.Contains(x.CAs, model.KubernetesCA) {
		c.PodCheck = apply.PodsMayFail
	}
	return c, nil
}

// extension selects the CAs to extend: those that are named or else all that can be, and any that has expired.
func extension(ob *observe.Observation, named []model.Key, now time.Time) (x certs.CAExtension, notes []string, _ error) {
	x = certs.CAExtension{From: ob.Have.Generations, Until: now.AddDate(0, 0, cmp.Or(ob.Goal.File.Spec.PKI.CADays, pki.DefaultCADays))}
	var impossible []string
	for _, k := range model.CAKeys {
		end, err := pki.CAExpiry(ob.Shared.Of(k).Cert)
		if err != nil {
			return x, nil, fmt.Errorf("read the %s: %w", k, err)
		}
		expired := now.After(end)
		required := expired || slices.Contains(sameCAs(ob.Goal.Layout.PKI, named...), k)
		if !required && len(named) > 0 {
			continue
		}
		if x.Until.Sub(end) < 24*time.Hour {
			notes = append(notes, fmt.Sprintf("the %s needs no extension: it is valid until %s (see spec.pki.caDays)", k, date(end)))
			continue
		}
		if err := cannotExtend(ob, k, expired, x.Until); err != nil {
			impossible = append(impossible, fmt.Sprintf("the %s cannot be extended: %v", k, err))
			if required {
				return x, nil, RefusedError(impossible[len(impossible)-1])
			}
			continue
		}
		x.CAs, x.EtcdExpired = append(x.CAs, k), x.EtcdExpired || k == model.EtcdCA && expired
	}
	if len(impossible) == len(model.CAKeys) {
		return x, nil, RefusedError(strings.Join(impossible, "\n"))
	}
	return x, append(notes, impossible...), nil
}

func date(t time.Time) string { return t.UTC().Format(time.DateOnly) }

func cannotExtend(ob *observe.Observation, key model.Key, expired bool, until time.Time) error {
	const byHand = "; see docs/certificates.md#extend-a-ca-by-hand"
	if ob.Have.Generations[key].Phase() != model.OneKey && !expired {
		return errors.New("it is being rotated; finish that with quorate rotate ca")
	}
	if err := cannotRewrite(ob, key); err != nil {
		return fmt.Errorf("%w%s", err, byHand)
	}
	if _, err := ob.Shared.ExtendCAs([]model.Key{key}, until); err != nil {
		return fmt.Errorf("%w%s", err, byHand)
	}
	return nil
}

// checkExtension looks for what no plan shows. It returns notes about who keeps the old certificates, or a RefusedError.
func checkExtension(ctx context.Context, op apply.Operation, ob *observe.Observation, x certs.CAExtension,
	now time.Time) ([]string, error) {
	if len(x.CAs) == 0 {
		return nil, nil
	}
	if why := incompleteKeys(ob); why != "" {
		return nil, RefusedError(why)
	}
	if api := op.Engine.AnyAPI(ctx, ob); api != nil && ob.API.Err == nil {
		if why, err := unmanagedServer(ctx, api, ob); why != "" || err != nil {
			return nil, refusedOr(why, err)
		}
	}
	notes, err := otherCopies(ctx, op.Hosts, ob, x.CAs, false, func(ca pki.Signer) string { return "and " + worksUntil(ca, now) })
	if err != nil {
		return nil, err
	}
	if missing := lists.Where(ob.Have.IDs(), func(id model.HostID) bool { return ob.Have.Hosts[id].Unlisted }); len(missing) > 0 {
		notes = append(notes, "these hosts are not in the file, and keep the old certificates: "+model.Join(missing, ", "))
	}
	if slices.Contains(x.CAs, model.KubernetesCA) {
		notes = append(notes, "kubeconfigs on other machines, and any other copy of the old certificate of the Kubernetes CA, "+
			worksUntil(ob.Shared.CA, now)+"; issue new ones with quorate kubeconfig, or replace their certificate-authority-data")
	}
	return append(notes, "a restore onto new hosts will need the new certificates; afterwards, run: "+
		"quorate etcd snapshot save --with-keys"), nil
}

// worksUntil says, for a plural subject, how long a CA's present certificate is of use.
func worksUntil(ca pki.Signer, now time.Time) string {
	end, _ := pki.CAExpiry(ca.Cert) // the keys have been parsed before
	if now.After(end) {
		return "stopped working on " + date(end)
	}
	return "work until " + date(end)
}

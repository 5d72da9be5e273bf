package certs

import (
	"context"
	_ "embed"
	"maps"
	"slices"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki/inventory"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/render/clone"
	"quorate.dev/quorate/internal/util/lists"
)

// renew reissues adopted certificates that expire soon, or whose CA is being replaced. A component with a certificate in its kubeconfig
// is restarted, and so is a kubelet that reads its serving certificate only once. An API server that must restart has its own step.
func (s Issue) renew(ctx context.Context, e remote.Env, h *goal.Host) error {
	certs := adoptedCerts(e, h)
	if len(certs) == 0 {
		return nil
	}
	found, _, err := remote.Gather(ctx, e.Host, slices.AppendSeq(slices.Collect(maps.Keys(certs)), maps.Values(certs)))
	if err != nil {
		return err
	}
	if err := checkWorkerCerts(*e.Shared, h, found); err != nil {
		return err
	}
	files, err := clone.Renewed(found, certs, *e.Shared, time.Now(), h.Certs...)
	if err != nil {
		return host.Errorf(e.Host.Name(), "%w", err)
	}
	readers := startupReaders(e, h)
	var exchanged []host.File
	var units []string
	for _, f := range files {
		if len(readers[f.Path]) > 0 {
			exchanged = append(exchanged, f)
			units = lists.Add(units, readers[f.Path]...)
		}
	}

	reloaded := lists.Where(files, func(f host.File) bool { return len(readers[f.Path]) == 0 })
	if len(files) > 0 && !e.Have.Origins.Kubeadm() && e.Inventory().LacksComponents() {
		return host.Errorf(e.Host.Name(), "could not find out which components must restart for new certificates; apply again")
	}
	if err := remote.Write(ctx, e, reloaded); err != nil {
		return err
	}
	if err := remote.Exchange(ctx, e, exchanged, units); err != nil {
		return err
	}
	return reviveOtherReaders(ctx, e, files)
}

// startupReaders returns the adopted units of a host, by the certificates and keys that they read only at startup.
func startupReaders(e remote.Env, h *goal.Host) map[string][]string {
	readers := map[string][]string{}
	if at := e.Goal.Layout; h.RenewsKubeletConf() && len(e.KubeletEmbedded) > 0 && !e.Shared.Replaced(e.KubeletEmbedded) {
		readers[at.Kubelet.Kubeconfig] = []string{at.Service(model.Kubelet)} // a rotation has a step for that restart
	}

	for _, c := range inventory.Clients {
		unit := e.Inventory().Components[c]
		for _, cred := range h.StartupCredentials(c, unit) {
			readers[cred.Path] = lists.Add(readers[cred.Path], unit.Name)
			readers[cred.Key] = lists.Add(readers[cred.Key], unit.Name)
		}
	}
	return readers
}

//go:embed revive.sh
var reviveScript string

// reviveOtherReaders restarts the other services that use a renewed certificate, if they are failing. It only names those that run.
func reviveOtherReaders(ctx context.Context, e remote.Env, files []host.File) error {
	for _, s := range e.Inventory().Others {
		cred, uses := lists.Find(s.Credentials, func(c inventory.Credential) bool {
			return slices.ContainsFunc(files, func(f host.File) bool { return f.Path == c.Path })
		})
		if !uses {
			continue
		}

		if s.IsUnit() {
			restarted, err := remote.Sh(ctx, e, "restart "+s.Name+" if it is failing", reviveScript, s.Name)
			if err != nil {
				return err
			}
			if restarted != "" {
				e.Say("%s: restarted %s, which was failing and uses the renewed %s", e.ID(), s, cred.Path)
				continue
			}
		}
		e.Say("%s: %s uses the renewed %s, and was not restarted: make sure that it loads the new certificate", e.ID(), s, cred.Path)
	}
	return nil
}

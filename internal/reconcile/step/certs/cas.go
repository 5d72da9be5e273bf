package certs

import (
	"context"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/kubeconfig"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/wait"
)

// TakeCAs copies the newest generation of the CAs to a host that has an earlier one: the keys to a control plane node, and the
// certificates to any host and into its kubeconfigs. Separate steps reissue its certificates and restart its components.
type TakeCAs struct {
	precond.Host
	to model.Generations
	// inTurn means that the host's controller manager cannot start again until it has been given another flag.
	inTurn bool
}

func takeCAs(have *model.Host, at precond.Host, c model.Cluster) TakeCAs {
	ca := model.KubernetesCA
	first := c.Generations[ca].Phase() == model.AcceptBoth && have.Keyring.Generations[ca] < c.Generations[ca]
	return TakeCAs{at, c.Generations, first && have.Roles.Has(model.ControlPlane) && have.Ready.Is(true)}
}

func (s TakeCAs) About() plan.About {
	a := plan.About{Kind: "take-cas", Host: s.ID, Title: "update the CA files", Why: "a control plane node has a newer generation"}
	if s.inTurn {
		a.Exclusive = "restart of the control plane"
	}
	return a
}

// Need implements plan.Step. If the run is interrupted, at most one controller manager is left unable to restart.
func (s TakeCAs) Need(c model.Cluster) error {
	if err := s.Reach(c); err != nil || !s.inTurn {
		return err
	}
	for _, id := range c.Critical() {
		h := c.Hosts[id]
		is := h.Components[model.ControllerManager]
		if id != s.ID && is.Disk.Not("") && !c.LacksCAs(&h) && (is.HasOlderKeys() || is.Running.Is("")) {
			return fmt.Errorf("the controller manager on %s restarts first", id)
		}
	}
	return nil
}

// newer returns the CAs that the step changes on a host.
func (s TakeCAs) newer(h *model.Host) []model.Key {
	return lists.Where(model.CAKeys, func(k model.Key) bool { return h.Trusts(k) && h.Keyring.Generations[k] < s.to[k] })
}

func (s TakeCAs) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) {
		for _, k := range s.newer(h) {
			from, to := h.Keyring.Generations[k].Phase(), s.to[k].Phase()
			if signs := to == model.UseNew || from == model.UseNew && to == model.AcceptBoth; signs && h.Roles != model.LoadBalancerHost {
				h.Certs = model.ReplacedCerts(h.Certs.Or(model.Installed{}).Digest)
			}
			h.Keyring.LacksID = false
			h.TakeKey(k, s.to[k])
		}
	})
}

// Interim implements plan.Step. Partly written files count as an earlier generation.
func (s TakeCAs) Interim(*model.Cluster) {}

func (s TakeCAs) Do(ctx context.Context, e remote.Env) error {
	if e.Shared == nil {
		return remote.ErrNoKeys
	}
	return s.put(ctx, e, *e.Shared)
}

func (s TakeCAs) put(ctx context.Context, e remote.Env, keys pki.Shared) error {
	h, err := e.Desired(s.ID)
	if err != nil {
		return err
	}
	have := e.Have.At(s.ID)
	var files []host.File
	if have.Roles.Has(model.ControlPlane) {
		files = append(files, keys.IDFile(e.Goal.Layout.Own)) // first, because it is derived from the original CA
	}
	for _, k := range s.newer(have) {
		for _, f := range keys.KeyFiles(k, e.Goal.Layout.PKI) {
			written := slices.ContainsFunc(files, func(o host.File) bool { return o.Path == f.Path }) // one CA may serve several purposes
			// Installers keep the key of etcd's CA on its members, and expect it to match the certificate.
			if !written && (!f.Secret || have.Roles.Has(model.ControlPlane) || k == model.EtcdCA && e.Files[f.Path] != nil) {
				files = append(files, f)
			}
		}
	}
	confs, err := updatedKubeconfigs(ctx, e, keys.CA)
	if err != nil {
		return err
	}
	all := append(files, confs...)
	if err := keepOwners(ctx, e.Host, all); err != nil {
		return err
	}
	if !wait.Sleep(ctx, apart) {
		return ctx.Err()
	}
	if err := replaceCAFiles(ctx, e, all[:len(files)]); err != nil {
		return err
	}
	if err := remote.Write(ctx, e, all[len(files):]); err != nil {
		return err
	}
	return remote.RefreshCopies(ctx, e, h)
}

// replaceCAFiles writes a CA's files and keeps no backups: the new key file has everything from the old ones but a dropped key, which
// must not remain on the host.
func replaceCAFiles(ctx context.Context, e remote.Env, files []host.File) error {
	_, err := e.Host.WriteFiles(ctx, lists.Map(files, func(f host.File) host.File { f.NoBackup = true; return f }))
	return err
}

// updatedKubeconfigs returns the components' kubeconfigs that embed earlier certificates of the CA, with the current ones in their place.
func updatedKubeconfigs(ctx context.Context, e remote.Env, ca pki.Signer) (files []host.File, err error) {
	for at, bundle := range e.Trusted {
		if !ca.Outdates(bundle) {
			continue
		}
		old, err := e.Host.ReadFile(ctx, at)
		if err != nil {
			return nil, err
		}
		if text, changed := kubeconfig.UpdateCAs(old, ca.Update); changed {
			files = append(files, host.File{Path: at, Content: text, Mode: 0o600, Secret: true})
		}
	}
	return files, nil
}

// PublishCAs updates the copies of the CA certificates in the cluster's ConfigMaps.
type PublishCAs struct{ precond.Host }

func PublishRule(have, want model.Cluster) []plan.Step {
	id, found := precond.Anyone(have, func(h model.Host) bool { return h.Roles.Has(model.ControlPlane) })
	if !have.Published.OldCAs || !found {
		return nil
	}
	return []plan.Step{PublishCAs{precond.HostOf(want, id)}}
}

func (s PublishCAs) About() plan.About {
	return plan.About{Kind: "publish-cas", Host: s.ID, Title: "update the CAs in the cluster's ConfigMaps",
		Why: "for joining nodes and aggregated API servers"}
}

// Need implements plan.Step. An API server that still trusts a dropped CA would publish it again.
func (s PublishCAs) Need(c model.Cluster) error {
	if len(c.Serving()) == 0 {
		return precond.NoAPI(c, " yet")
	}
	for _, id := range c.Critical() {
		h := c.Hosts[id]
		if h.Up() && h.Roles.Has(model.ControlPlane) && (c.LacksCAs(&h) || h.Components[model.APIServer].HasOlderKeys()) {
			return fmt.Errorf("the API server on %s has not loaded the latest CA certificates yet", id)
		}
	}
	return s.Reach(c)
}

func (s PublishCAs) Effect(c *model.Cluster) { c.Published.OldCAs = false }

// Interim implements plan.Step. Each ConfigMap is written atomically.
func (s PublishCAs) Interim(*model.Cluster) {}

func (s PublishCAs) Do(ctx context.Context, e remote.Env) error {
	if e.Shared == nil {
		return remote.ErrNoKeys
	}
	api, err := e.API(ctx)
	if err != nil {
		return err
	}
	return api.PublishCAs(ctx, *e.Shared)
}

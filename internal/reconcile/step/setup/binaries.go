package setup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/remote/sibling"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/util/lists"
)

// clone copies the binaries from another host with the same role, to the same paths.
func (s Binaries) clone(ctx context.Context, e remote.Env, h *goal.Host) error {
	var components []model.Component
	for v, svc := range h.Services {
		if svc != nil {
			components = append(components, model.Component(v))
		}
	}
	paths, err := sibling.CopyBinaries(ctx, e, components...)
	if err != nil {
		return err
	}
	return remote.Write(ctx, e, []host.File{{Path: e.Goal.Layout.Own.Brought, Content: []byte(strings.Join(paths, "\n") + "\n"), Mode: 0o644}})
}

// withPlugins installs the binaries, and first the standard CNI plugins that the cluster's pod network chains and quorate does not ship.
// Network plugins expect the host to have those.
func (s Binaries) withPlugins(ctx context.Context, e remote.Env, h *goal.Host) error {
	_, installsPlugins := h.Binaries[path.Join(e.Goal.Layout.CNI.Bin, "loopback")]
	if from, err := sibling.ControlPlaneNode(e); installsPlugins && err == nil && vouchedFor(e, model.HostID(from.Name())) {
		if err := sibling.CopyPlugins(ctx, e, from); err != nil {
			return fmt.Errorf("copy CNI plugins from %s: %w", from.Name(), err)
		}
	}
	return s.install(ctx, e, h)
}

// Binaries installs the binaries on the host.
type Binaries struct {
	precond.Host
	why string
}

func (s Binaries) About() plan.About {
	return plan.About{Kind: "binaries", Host: s.ID, Title: "install binaries", Why: s.why, Limit: plan.DownloadLimit}
}

func (s Binaries) Need(c model.Cluster) error {
	if err := s.Reach(c); err != nil {
		return err
	}
	if h := c.Hosts[s.ID]; !model.Same(h.System, s.Want.System) && !s.Repoints(c, &h) {
		return errors.New("its system settings are not applied yet")
	}
	return nil
}

func (s Binaries) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) { h.Binaries = s.Want.Binaries })
}

func (s Binaries) Interim(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) { h.Binaries = model.Unknown[string]("being installed") })
}

func (s Binaries) Do(ctx context.Context, e remote.Env) error {
	h, err := e.Desired(s.ID)
	if err != nil {
		return err
	}
	switch of := e.Goal.Layout.Origins; {
	case of.Cloned(model.Kubelet):
		return s.clone(ctx, e, h)
	case of.AdoptedKubeadm():
		return s.withPlugins(ctx, e, h)
	}
	return s.install(ctx, e, h)
}

// install places the binaries in the host's store, and links to them.
func (s Binaries) install(ctx context.Context, e remote.Env, h *goal.Host) error {
	paths := slices.Sorted(maps.Keys(h.Binaries))
	where, err := remote.Place(ctx, e, lists.Map(paths, func(at string) artifact.File { return h.Binaries[at] }))
	if err != nil {
		return err
	}
	var args []string
	for _, at := range paths {
		name := h.Binaries[at].Name
		version := e.Goal.VersionLink(name)
		args = append(args, version, where[name], "", at, version, "")
		if _, moves := h.MovedBy(name); moves {
			args[len(args)-1] = "there" // the step that restarts its component switches it
		}
	}
	if _, err = remote.Sh(ctx, e, "link binaries", remote.LinkScript, args...); err != nil {
		return err
	}
	// Compute their digests now, while there is time, rather than in the next observation.
	_, err = remote.Sh(ctx, e, "compute checksums", e.Goal.Layout.Script(service.DigestScript+remote.LabelScript+`digests "$@" >/dev/null`),
		slices.Collect(maps.Values(where))...)
	return err
}

// vouchedFor reports whether the file or etcd shows a host to be part of the control plane, so that it may supply binaries.
func vouchedFor(e remote.Env, id model.HostID) bool {
	return e.Goal.Host(id).Node.ControlPlane || e.Have.At(id).Etcd.Member.Is(model.Voter)
}

// Spares stages the binaries that will replace adopted ones. Nothing uses them yet.
type Spares struct{ precond.Host }

func (s Spares) About() plan.About {
	return plan.About{Kind: "spares", Host: s.ID, Title: "install the binaries for " + s.Want.Spares, Limit: plan.DownloadLimit}
}

func (s Spares) Need(c model.Cluster) error { return Binaries{Host: s.Host}.Need(c) }

func (s Spares) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) { h.Spares = s.Want.Spares })
}

func (s Spares) Interim(*model.Cluster) {}

func (s Spares) Do(ctx context.Context, e remote.Env) error {
	return remote.PlaceAndLink(ctx, e, e.Goal.Host(s.ID).Spares, e.Goal.VersionLink)
}

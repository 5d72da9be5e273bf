package endpoint

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/kubeconfig"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
)

// PointAdmin points a host's admin kubeconfigs to the endpoint. It changes only the server in them.
type PointAdmin struct{ precond.Host }

func (s PointAdmin) About() plan.About {
	return plan.About{Kind: "point-admin", Host: s.ID, Title: "point admin.conf to the endpoint", Why: s.Want.AdminServer.Or("")}
}

func (s PointAdmin) Need(c model.Cluster) error {
	if err := s.Reach(c); err != nil {
		return err
	}
	return s.EndpointWorks(c)
}

func (s PointAdmin) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) { h.AdminServer = s.Want.AdminServer })
}

// Interim implements plan.Step. Each file is replaced atomically.
func (s PointAdmin) Interim(*model.Cluster) {}

func (s PointAdmin) Do(ctx context.Context, e remote.Env) error {
	at := e.Goal.Layout.PKI
	for _, name := range []string{pki.SuperAdminConf, pki.AdminConf} { // only admin.conf is observed, so it comes last
		path := at.ConfFile(name)
		old, err := e.Host.ReadFile(ctx, path)
		if errors.Is(err, fs.ErrNotExist) || err == nil && len(old) == 0 {
			continue // kubeadm creates super-admin.conf only on the first control plane node
		}
		if err != nil {
			return err
		}
		if server, err := kubeconfig.Server(old); err == nil && s.Want.AdminServer.Is(server) {
			continue
		}
		if len(slices.CompactFunc(edit.InAllEntries(old, edit.CAData), bytes.Equal)) > 1 { // the current context may be another cluster's
			return fmt.Errorf("%s has clusters with different CAs; change the server in it manually", path)
		}
		text, err := kubeconfig.SetServer(old, s.Want.AdminServer.Or(""))
		if err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
		if err := remote.Write(ctx, e, []host.File{{Path: path, Content: text, Mode: 0o600, Secret: true}}); err != nil {
			return err
		}
	}
	return nil
}

// AdminRule proposes PointAdmin. A missing admin.conf is left to certs.Issue.
func AdminRule(have *model.Host, at precond.Host, _ model.Cluster) []plan.Step {
	if have.AdminServer.Is("") || !model.Differs(have.AdminServer, at.Want.AdminServer) {
		return nil
	}
	return []plan.Step{PointAdmin{at}}
}

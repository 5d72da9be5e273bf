package recipe

import (
	"context"
	"path"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/reconcile/remote"
)

// Fetcher adds binaries to the artifact store.
type Fetcher interface {
	Binaries(ctx context.Context, v artifact.Versions, arch string, names []string) ([]artifact.File, error)
}

// Prepare copies the binaries that the recipe installs to the host. Its check does not need them.
func (r Recipe) Prepare(ctx context.Context, e remote.Env, from Fetcher) error {
	if len(r.binaries) == 0 {
		return nil
	}
	files, err := from.Binaries(ctx, e.Goal.Artifacts.Versions, e.Goal.Host(e.ID()).Arch, r.binaries)
	if err != nil {
		return err
	}
	return remote.PlaceAndLink(ctx, e, files, func(name string) string { return path.Join(dir(r.Name), "new", name) })
}

// Finish verifies the result, after any reboot, and updates the Node to match. It can be repeated.
func (r Recipe) Finish(ctx context.Context, e remote.Env) error {
	_, err := remote.Sh(ctx, e, "verify "+r.Name, "QUORATE_CHECK=result\n"+r.For(e.Goal, e.ID()))
	if err != nil || !r.newRuntime {
		return remote.WithStderr(err)
	}
	if e.Goal.Layout.OnDocker() {
		e.Say("%s uses containerd now; when all nodes do, remove spec.adopted.units.containerd from the cluster file", e.ID())
	}
	c, err := e.API(ctx)
	if err != nil {
		return err
	}
	name := e.Goal.Host(e.ID()).Node.Name
	if node, err := c.Node(ctx, name); err != nil || node.CRISocket == "" {
		return err
	}
	return c.SetCRISocket(ctx, name, e.Goal.Layout.Containerd.Endpoint())
}

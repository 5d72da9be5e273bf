package addon

import (
	"context"
	"fmt"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/render/component"
)

// Apply applies one add-on with server-side apply, then records its digest. An add-on whose application was interrupted is therefore
// applied again.
func Apply(ctx context.Context, c *kubeapi.Client, of component.Inputs, name string) error {
	addons, err := Addons(of, c.CA())
	if err != nil {
		return err
	}
	digests, err := Digests(of)
	if err != nil {
		return err
	}
	for _, a := range addons {
		if a.Name != name {
			continue
		}
		if err := c.Apply(ctx, a.Objects); err != nil {
			return fmt.Errorf("addon %s: %w", name, err)
		}
		return c.NoteAddon(ctx, name, digests[name])
	}
	return fmt.Errorf("addon %s: no such add-on", name)
}

// RemoveMetricsServer deletes the only add-on that can be disabled, then its digest. An interrupted removal is therefore repeated.
func RemoveMetricsServer(ctx context.Context, c *kubeapi.Client, of component.Inputs) error {
	if err := c.Delete(ctx, metricsServer(of)); err != nil {
		return fmt.Errorf("addon %s: %w", AddonMetricsServer, err)
	}
	return c.ForgetAddon(ctx, AddonMetricsServer)
}

package editunit

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/driver/change"
	"quorate.dev/quorate/internal/reconcile/remote"
)

// updateNginx updates the API servers in an adopted nginx, and reloads it.
func updateNginx(ctx context.Context, e remote.Env, r change.Request) error {
	config := e.Goal.Layout.Nginx.Config
	old, err := e.Host.ReadFile(ctx, config)
	if err != nil {
		return err
	}
	text, err := change.WithAPIServers(e, r, string(old))
	if err != nil {
		return host.Errorf(e.Host.Name(), "%s: %w; change its servers manually and reload it, then apply again", config, err)
	}
	return reloadWith(ctx, e, text)
}

//go:embed nginx.sh
var reloadNginxScript string

// reloadWith validates and installs a new configuration for the host's nginx. The same script reloads it, so that a lost connection
// cannot separate the two.
func reloadWith(ctx context.Context, e remote.Env, text string) error {
	at := e.Goal.Layout
	unit, config := at.Service(model.Nginx), at.Nginx.Config
	u, err := remote.ReadUnit(ctx, e.Host, unit, model.Nginx)
	if err != nil {
		return err
	}
	staged := config + ".quorate"
	if _, err := e.Host.WriteFiles(ctx, []host.File{{Path: staged, Content: []byte(text), Mode: 0o600}}); err != nil {
		return err
	}
	test := slices.Clone(u.Words())
	if i := slices.Index(test, "-c"); i >= 0 && i+1 < len(test) {
		test[i+1] = staged
	} else {
		test = append(test, "-c", staged)
	}
	kept, err := remote.ShDetached(ctx, e, "reload nginx", "lead-away", reloadNginxScript,
		append([]string{unit, config, at.Own.Kept, u.Binary()}, test...)...)
	if err != nil {
		return fmt.Errorf("point %s to the current API servers: %w", config, err)
	}
	e.Keep(config, cmp.Or(kept, at.Own.Kept))
	return nil
}

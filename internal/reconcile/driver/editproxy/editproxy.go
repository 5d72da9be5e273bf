package editproxy

import (
	"context"
	_ "embed"
	"fmt"
	"path"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/driver/change"
	"quorate.dev/quorate/internal/reconcile/remote"
)

//go:embed proxy.sh
var proxyScript string

// Apply sets the desired API servers in a worker's adopted proxy, and reloads it without dropping a connection.
func Apply(ctx context.Context, e remote.Env, r change.Request) error {
	at := e.Goal.Layout
	config := at.Nginx.Config
	old, err := e.Host.ReadFile(ctx, config)
	if err != nil {
		return fmt.Errorf("read the configuration of the worker's proxy (spec.adopted.paths.loadBalancer): %w", err)
	}
	text, err := change.WithAPIServers(e, r, string(old))
	if err != nil {
		return host.Errorf(e.Host.Name(), "%s: %w; change its servers manually and reload the proxy, then apply again", config, err)
	}
	if have := e.Have.Hosts[e.ID()]; !have.Runs(model.Nginx) {
		e.Say("%s: its proxy does not listen on port %s; quorate does not start it, and waits for its kubelet or systemd to do so", e.ID(),
			at.APIServer.Port)
	}
	if text == string(old) {
		return nil
	}
	staged := path.Join(at.Own.Stage, "proxy.conf")
	if _, err := e.Host.WriteFiles(ctx, []host.File{{Path: staged, Content: []byte(text), Mode: 0o600}}); err != nil {
		return err
	}
	kept, err := remote.ShDetached(ctx, e, "update the servers in "+config, "update-proxy", at.Script(proxyScript), config, staged)
	if err != nil {
		return remote.WithStderr(err)
	}
	e.Keep(config, kept)
	return nil
}

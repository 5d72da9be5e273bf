package editunit

import (
	"context"
	"maps"
	"path"

	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/render/clone"
)

// firstServingCertificate issues one for a cloned kubelet that would otherwise wait for someone to approve its request.
func firstServingCertificate(ctx context.Context, e remote.Env, u edit.Unit, files map[string]clone.File) error {
	flags := u.ResolvedFlags()
	var config struct{ ServerTLSBootstrap bool }
	_ = yaml.Unmarshal(files[flags.One("config")].Text, &config) // the kubelet reports an invalid file
	if !config.ServerTLSBootstrap && flags.One("rotate-server-certificates") != "true" {
		return nil
	}

	link := e.Goal.Layout.Kubelet.ServerPEM()
	if dir := flags.One("cert-dir"); dir != "" {
		link = path.Join(edit.Resolve(u.WorkingDirectory(), dir), path.Base(link))
	}
	return remote.IssueKubeletServing(ctx, e, e.Goal.Host(e.ID()), link)
}

// withoutRequested leaves out the serving certificate that the original's kubelet has requested, which may be from another signer.
func withoutRequested(at layout.Kubelet, files map[string]clone.File) map[string]clone.File {
	files = maps.Clone(files)
	maps.DeleteFunc(files, func(file string, _ clone.File) bool {
		return path.Base(file) == path.Base(at.ServerPEM())
	})
	return files
}

package collect

import (
	"context"
	"errors"
	"io/fs"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/render/addon"
)

// proxySettings compares an adopted kube-proxy with the file. A recovery leaves that to the next apply, since it cannot plan for the
// ConfigMap that it will restore.
func proxySettings(ctx context.Context, c *kubeapi.Client, g *goal.Goal, stored []byte) (v observe.ProxyView, err error) {
	if !g.Want.Origins.AdoptedKubeadm() || g.Recovery != nil {
		return v, nil
	}
	config, err := c.ProxyConfig(ctx)
	if errors.Is(err, fs.ErrNotExist) { // the cluster uses a replacement for kube-proxy
		return v, nil
	}
	v.ProxyEdit, v.Pending = addon.EditProxy(config, g.File.Spec, stored), config.Pending
	if err != nil || len(v.Changed)+len(v.Pending) == 0 {
		return v, err
	}
	pods, err := c.ProxyPods(ctx, "")
	v.Versions = map[model.HostID]string{}
	for _, p := range pods {
		for _, container := range p.Spec.Containers {
			if container.Name == "kube-proxy" && p.Spec.NodeName != "" {
				v.Versions[model.HostID(p.Spec.NodeName)] = service.ImageVersion(container.Image)
			}
		}
	}
	return v, err
}

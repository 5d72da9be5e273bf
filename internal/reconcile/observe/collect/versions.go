package collect

import (
	"cmp"
	"context"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
)

// proxyVersion reads the version of an adopted kube-proxy. Its rollout is not waited for while any node is not Ready, because it may be
// stuck on that node.
func proxyVersion(ctx context.Context, v *observe.APIView, c *kubeapi.Client, g *goal.Goal) error {
	if _, wanted := g.Want.Addons[goal.ProxyAddon]; !wanted {
		return nil
	}
	image, unproven, err := c.ProxyImage(ctx)
	for _, n := range v.Nodes {
		unproven = unproven && n.Ready
	}
	v.Addons[goal.ProxyAddon] = model.Installed{Digest: cmp.Or(service.ImageVersion(image), g.Artifacts.Versions.Kubernetes),
		Valid: !unproven}
	if err != nil {
		return err
	}
	return dnsVersion(ctx, v, c, g)
}

// dnsVersion reads the version of an adopted CoreDNS. It counts as the desired one, unless it is older and can be upgraded.
func dnsVersion(ctx context.Context, v *observe.APIView, c *kubeapi.Client, g *goal.Goal) error {
	if _, wanted := g.Want.Addons[goal.DNSAddon]; !wanted {
		return nil
	}
	dns, err := c.FoundDNS(ctx)
	if err != nil {
		return err
	}
	is := model.Installed{Digest: g.Base.ImageCoreDNS, Valid: !dns.Rolling || dns.Image != g.Base.ImageCoreDNS}
	if _, unfit := dns.CorefileFor(g.Base.ImageCoreDNS); unfit == nil && dns.Behind(g.Base.ImageCoreDNS) {
		is.Digest = dns.Image
	}
	v.Addons[goal.DNSAddon] = is
	return nil
}

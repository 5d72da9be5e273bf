package upgrade

import (
	"context"

	"quorate.dev/quorate/internal/util/finding"
)

// proxyImages warns of kube-proxy images that the upgrade could not import. The plan decides whether a node needs them.
func (l *checker) proxyImages(ctx context.Context) {
	for _, to := range l.targets {
		if l.ProxyImage == nil || to.Kubernetes == l.running() {
			continue
		}
		if u := l.ProxyImage(ctx, to); u.Name != "" {
			l.note(finding.Warning, "proxy", u.Fix, "%s, so only nodes that pull that image themselves can be upgraded", u.Problem)
			return
		}
	}
}

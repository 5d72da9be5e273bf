package adopt

import (
	"net/url"
	"strings"

	"quorate.dev/quorate/internal/config/layout"
)

// checkRegistries reports the settings for image pulls that a node has and a new one would lack. The report merges equal findings.
func (m *maker) checkRegistries(x Machine) {
	if names := x.Seen.Registries; len(names) > 0 {
		m.warn(x.Name, "quorate does not copy mirrors, TLS settings or credentials to new nodes, so image pulls can fail there",
			"before you add a host, put these settings in "+layout.Kubeadm().Containerd.Registries+" on it",
			"containerd has registry settings for %s", strings.Join(names, ", "))
	}
	registry, _, _ := strings.Cut(m.cc.ImageRepository, "/")
	if name := (&url.URL{Host: registry}).Hostname(); name != "localhost" && x.Seen.mapped(name) != "" {
		m.warn(x.Name, "quorate does not copy that line to new nodes, so image pulls can fail there",
			"before you add a host, add the line to its /etc/hosts", "/etc/hosts has a line for %s, the registry in kubeadm's imageRepository", name)
	}
}

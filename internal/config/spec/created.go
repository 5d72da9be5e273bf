package spec

import (
	"fmt"
	"net"

	"quorate.dev/quorate/internal/config/feature"
	"quorate.dev/quorate/internal/config/release"
)

func creatable() string {
	return fmt.Sprintf("a version from 1.%d to %s", release.OldestCreatable, release.Latest())
}

// validateCreated applies the rules for all clusters that quorate creates.
func validateCreated(r *report, c *Cluster) {
	validateComplete(r, c)
	s := c.Spec
	if v := s.Kubernetes.Version; feature.Create.VersionRefusal(v) != "" && feature.Manage.VersionRefusal(v) == "" {
		r.bad("spec.kubernetes.version", creatable(), "%s", feature.Create.VersionRefusal(v))
	}
	if s.PKI.CAKeyFile != "" {
		r.bad("spec.pki.caKeyFile", "no value: the key is stored on the control plane nodes", "this only applies to adopted clusters")
	}
	if host, _, _ := net.SplitHostPort(s.ControlPlaneEndpoint); s.LoadBalancer.Kind == ExternalBalancer && host != "" &&
		(host == "localhost" || c.hasAddress(host)) {
		r.bad("spec.controlPlaneEndpoint", "the name or address of the load balancer, which must not be in spec.hosts",
			"%s is a host of the cluster, but kind external means a load balancer that quorate does not manage", host)
	}
	if s.Network.HasPlugin() && s.Network.HasIPv6() {
		r.bad("spec.network.cni", ownManifest, "%s can only be installed on IPv4 clusters that quorate created", s.Network.CNI)
	}
	validateRepository(r, c)
	validateEmulation(r, c)
}

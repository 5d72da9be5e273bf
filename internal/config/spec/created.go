package spec

import "net"

// judgeOwnUnits checks a cluster that quorate creates with systemd units.
func judgeOwnUnits(r *report, c *Cluster) {
	judgeSystemd(r, c)
	judgeTranslatable(r, c.Spec)
	judgeCreated(r, c)
}

// judgeOwnPods checks a cluster that quorate creates with kubeadm.
func judgeOwnPods(r *report, c *Cluster) {
	judgeKubeadm(r, c)
	judgeCreated(r, c)
	if s := c.Spec; s.Network.ProxyMode != "nftables" && s.Artifacts.Source != "upstream" && s.ImageRepository == "" {
		r.bad("spec.network.proxyMode", "nftables, or artifacts.source: upstream, or an imageRepository",
			"a kube-proxy image built from Go modules lacks the binaries for %s", shown(s.Network.ProxyMode))
	}
}

// judgeCreated applies the rules for all clusters that quorate creates.
func judgeCreated(r *report, c *Cluster) {
	judgeComplete(r, c)
	s := c.Spec
	if s.PKI.CAKeyFile != "" {
		r.bad("spec.pki.caKeyFile", "no value: the key is stored on the control plane nodes", "this only applies to adopted clusters")
	}
	if s.Encryption.Provider == EncryptionNone {
		r.bad("spec.encryption.provider", "secretbox or aescbc", "only an adopted cluster can run without encryption")
	}
	if s.LoadBalancer.Kind == LocalBalancer {
		noLocal(r)
	}
	if host, _, _ := net.SplitHostPort(s.ControlPlaneEndpoint); s.LoadBalancer.Kind == ExternalBalancer && host != "" &&
		(host == "localhost" || c.hasAddress(host)) {
		r.bad("spec.controlPlaneEndpoint", "the name or address of the load balancer, which must not be in spec.hosts",
			"%s is a host of the cluster, but kind external means a load balancer that quorate does not manage", host)
	}
	if s.Network.HasPlugin() && s.Network.HasIPv6() {
		noPlugin(r, s.Network.CNI)
	}
	judgeRepository(r, c)
	judgeEmulation(r, c)
}

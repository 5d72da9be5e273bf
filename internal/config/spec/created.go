package spec

import (
	"fmt"
	"net"

	"quorate.dev/quorate/internal/config/release"
)

// created is a cluster that quorate creates, with systemd units or with kubeadm.
type (
	created        struct{}
	createdUnits   struct{ created }
	createdKubeadm struct{ created }
)

func (createdUnits) judge(r *report, c *Cluster) {
	judgeSystemd(r, c)
	judgeTranslatable(r, c.Spec)
	judgeCreated(r, c)
}

func (createdKubeadm) judge(r *report, c *Cluster) {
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
	if v := s.Kubernetes.Version; release.Set(v) != nil && release.Minor(v) < release.OldestCreatable {
		r.bad("spec.kubernetes.version", fmt.Sprintf("1.%d or newer", release.OldestCreatable),
			"quorate can adopt and upgrade %s clusters, but not create them", v)
	}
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

func (created) judgeChoice(r *report, path, expected, problem string) {
	r.bad(path, expected, "%s", problem)
}

func (created) judgeLoopback(r *report, c *Cluster, path, host, port string) {
	judgeLoopbackEndpoint(r, c, path, host, port)
}

// noWitness allows a single etcd-only member, as a tiebreaker. Anything else more likely means that the user forgot to set the topology.
func (created) noWitness(c *Cluster) (problem, next string) {
	if len(c.with(RoleEtcd)) > 1 || len(c.ControlPlanes()) < 2 {
		return stackedEtcd + ", plus at most one etcd-only member if there are two or more of them",
			"remove the host, or set the topology to external"
	}
	return "", ""
}

func (created) defaultEtcd(c *Cluster) string { return release.Set(c.Spec.Kubernetes.Version)["etcd"] }

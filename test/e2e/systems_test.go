//go:build lab

package e2e

import (
	"testing"

	"quorate.dev/quorate/internal/config/spec"
)

// testSystems grows a cluster of Debian 11, 12 and 13 hosts, and rejoins a reinstalled host.
func testSystems(t *testing.T, c *cluster) {
	mode, found, ignored := "iptables", "nft 0.9.8", []string{}
	if c.isKubeadm(t) {
		// A locally built kube-proxy image has no iptables, and Debian 11's nft crashes on its rules. Debian 13's nft works as long as
		// the host has no sets of its own.
		mode, found, ignored = "nftables", "nft 1.1.3", []string{"--ignore-host-checks", "nft"}
	}
	c.plan(t).want(t, 3).says(t, found)
	c.edit(t, func(f *spec.Cluster) { f.Spec.Network.ProxyMode = mode })
	c.only(t, "cp1", "w1")
	c.apply(t, ignored...).want(t, 0)
	c.nothingToDo(t)
	routesReturn(t, c, "cp1")
	routesReturn(t, c, "w1")
	c.settles(t)

	c.only(t, "cp1", "cp2", "cp3", "w1")
	c.apply(t, ignored...).want(t, 0)
	c.nothingToDo(t)
	c.nodesReady(t, "w1", "cp1", "cp2", "cp3", "w1")

	c.reinstall(t, "cp2")
	c.apply(t, ignored...).want(t, 0)
	c.nothingToDo(t)
	c.oneEtcd(t, "cp1", "cp2", "cp3")
	c.nodesReady(t, "w1", "cp1", "cp2", "cp3", "w1")
}

// testSystemsAdopted adopts and changes a cluster that kubeadm created on mixed Debian versions.
func testSystemsAdopted(t *testing.T, c *cluster) {
	t.Setenv("ENDPOINT", "api.example.org:6443")
	c.foreign(t, "kubeadm.sh", "cp1", "cp2", "w1")
	c.adopt(t)
	c.servesAnotherName(t)
}

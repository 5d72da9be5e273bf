package lab

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/release"
)

// containerSettings are the settings that a cluster needs if any node is a container.
const containerSettings = `  # What a container cannot do: its cgroups may be version 1, which the kubelet
  # refuses unless told otherwise; it may not lower an OOM score below its own;
  # nf_conntrack_max belongs to the machine; and all hosts share the machine's
  # disk, of which less than 15% may be free. Real hosts need none of this.
  kubeletConfiguration:
    failCgroupV1: false
    oomScoreAdj: 0
    evictionHard: {memory.available: 100Mi, nodefs.available: 1%, imagefs.available: 1%}
    imageGCHighThresholdPercent: 100
  kubeProxyConfiguration: {conntrack: {maxPerCore: 0}, oomScoreAdj: 0}
`

// clusterFile returns a cluster file for the lab, ready for `quorate apply`. It has comments, since it may be the first one that a user
// reads.
func (l *Lab) clusterFile() []byte {
	var b strings.Builder
	topology := "stacked"
	if slices.ContainsFunc(l.Hosts, func(h Host) bool { return h.Role == RoleEtcd }) {
		topology = "external"
	}
	versions := ""
	for _, c := range slices.Sorted(maps.Keys(l.Versions)) {
		versions += fmt.Sprintf(", %s: %s", c, l.Versions[c])
	}
	if versions != "" {
		source := ""
		if l.Source != "" {
			source = "source: " + l.Source + ", "
		}
		versions = "\n  artifacts: {" + source + "versions: {" + versions[2:] + "}}"
	}
	kinds, settings := "systemd-nspawn containers", containerSettings
	if !slices.ContainsFunc(l.Hosts, func(h Host) bool { return !h.Machine && h.Role != RoleLoadBalancer }) {
		kinds, settings = "virtual machines", ""
	} else if l.Hosts[0].Machine {
		kinds = "virtual machines and " + kinds
	}
	if l.swap {
		settings = strings.Replace(settings, "    oomScoreAdj:", "    failSwapOn: false # the machine has swap\n    oomScoreAdj:", 1)
	}
	fmt.Fprintf(&b, `# Written by "quorate lab up %[1]s": the hosts are %[9]s on
# this machine, in %[2]s. "quorate lab down %[1]s" removes them.
apiVersion: quorate.dev/v1alpha1
kind: Cluster
metadata: {name: %[1]s}
spec:
  kubernetes: {version: %[6]s, flavour: systemd}%[7]s
  controlPlaneEndpoint: api.%[1]s.lab:8443
  etcd: {topology: %[3]s}
  network: {%[10]s, cni: bridge, proxyMode: nftables}
%[8]s  ssh:
    user: root
    keyFile: %[4]q
    knownHostsFile: %[5]q
  hosts:
`, l.Name, l.Prefix(), topology, l.KeyFile, l.Known, cmp.Or(l.Kubernetes, release.Default), versions, settings, kinds, l.ranges())
	for _, h := range l.Hosts {
		if h.Role == RoleLoadBalancer {
			fmt.Fprintf(&b, "    # %s %s is a bare host, for a balancer of your own.\n", h.Name, h.Address)
			continue
		}
		user := ""
		if h.Cloud {
			user = ", ssh: {user: " + cloudUser + "}"
		} else if h.CloudImage != "" {
			user = ", ssh: {user: " + cloudImageUser + "}"
		}
		if h.Second.IsValid() {
			user += fmt.Sprintf(", secondAddress: %q", h.Second)
		}
		fmt.Fprintf(&b, "    - {name: %s, address: %s, roles: [%s]%s}\n", h.Name, h.Address, h.Role, user)
	}
	return []byte(b.String())
}

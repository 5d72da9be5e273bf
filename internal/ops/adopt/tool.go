package adopt

import (
	"maps"
	"net"
	"path"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/util/lists"
)

// Timer is a systemd timer that runs kubeadm or one of etcd's tools.
type Timer struct {
	Name  string   `json:"name"`
	Runs  []string `json:"runs"`
	Hosts []string `json:"hosts"`
}

// timers returns the timers of all hosts.
func (f Survey) timers() []Timer {
	byName := map[string]Timer{}
	for _, x := range f.reached() {
		for name, tools := range x.Seen.Timers {
			byName[name] = Timer{Name: name, Runs: lists.Add(byName[name].Runs, tools...), Hosts: append(byName[name].Hosts, x.Name)}
		}
	}
	return append([]Timer{}, lists.Map(slices.Sorted(maps.Keys(byName)), func(name string) Timer { return byName[name] })...)
}

// The installers that the report can name.
const (
	kubeKey   = "KubeKey"
	kubespray = "Kubespray"
)

// tool names the installer that set up the cluster, or returns "". The name is only for the report: nothing in the cluster file
// depends on it.
func (m *maker) tool() string {
	s := m.first.Seen
	switch {
	case strings.Contains(s.HostsFile, "# kubekey hosts"):
		return kubeKey
	case slices.Contains(m.cc.APIServer.CertSANs, "lb-apiserver.kubernetes.local"),
		path.Base(s.Flag("kubelet", "config")) == "kubelet-config.yaml" && s.Flag("etcd", "initial-cluster-token") == "k8s_etcd":
		return kubespray
	}
	return ""
}

// undoes lists the changes that running the installer again would revert on this cluster.
func (m *maker) undoes(tool string) []string {
	out := []string{}
	if m.file.Spec.Adopted.EtcdUnit {
		out = append(out, "rewrite etcd's settings from its own list of hosts, restart the members, and add back any that were removed")
	}
	if m.proxy.Config != "" {
		out = append(out, "rewrite "+m.proxy.Config+" on the workers, without the control plane nodes that quorate added")
	}
	name, _, _ := net.SplitHostPort(m.endpoint())
	if address := m.first.Seen.mapped(name); address != "" && (tool != "" || len(out) > 0) {
		out = append(out, "restore its entries in /etc/hosts, where "+name+" points to "+address)
	}
	if tool == kubespray {
		out = append(out, "copy its own versions of kubelet and kubeadm over upgraded ones",
			"point kubeconfigs and kube-proxy back to loopback, and rewrite the kubelets' configuration",
			"reissue an API server certificate that lacks one of its names, without the names that quorate added")
	}
	return out
}

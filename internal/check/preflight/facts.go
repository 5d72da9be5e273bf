package preflight

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/util/disk"
)

//go:embed facts.sh
var lookText string

//go:embed reach.sh
var reachText string

// mostPeers limits the connections that a host tests. Testing all of them would be slow in a large cluster, and the first ones reveal
// enough.
const mostPeers = 100

// Host holds the facts about one host. A zero value means unknown.
type Host struct {
	Host        model.HostID `json:"host"`
	Reached     bool         `json:"reached"`
	Why         string       `json:"why,omitempty"` // why it was not reached
	CPUs        int          `json:"cpus"`
	MemoryBytes int64        `json:"memoryBytes"`
	Hostname    string       `json:"hostname"`
	Interface   string       `json:"interface"` // the interface that has its address
	MAC         string       `json:"mac"`
	MTU         int          `json:"mtu"`
	ProductUUID string       `json:"productUUID,omitempty"` // empty in a container
	Routes      []string     `json:"defaultRoutes"`         // the interfaces with a default route
	FsyncMicros int64        `json:"fsyncMicroseconds"`     // the time to sync a write of the size typical for etcd
	Space       []disk.Space `json:"space"`

	nameservers, runtimes, firewalls     []string
	linked                               []string // the data directories that are symbolic links
	noIPVS                               bool
	bridge, installer, selinux, readonly string
	noPluginDir                          bool   // the default volume plugin directory is missing and cannot be created
	kernel, systemd, nft                 string // versions
	ufw                                  string // its rules, as the commands that added them
	zone, firewalld                      string // the interface's zone ("" for the default); that zone's rich rules and the trusted sources
	etcdTakes                            int64  // the size of etcd's existing data, in bytes

	kernelRelease string // as uname -r prints it
	noexec        string // the mount point of the store, if it forbids running programs
	fapolicyd     bool   // it is enforcing, and has no rule for the store

	pods forPods
}

// sockets lists the sockets of container runtimes that quorate cannot use, taken from kubeadm (cmd/kubeadm/app/constants:
// CRISocketDocker). A containerd or CRI-O that is not in the cluster file blocks a plan instead.
const sockets = "/var/run/cri-dockerd.sock"

func look(ctx context.Context, t Target, o Options) Host {
	away := Host{Host: t.ID, Why: t.Away, Routes: []string{}, Space: []disk.Space{}}
	if t.Away != "" {
		return away
	}
	at, etcd, measure, resolv := o.Layout, "", "", "/etc/resolv.conf"
	if t.Roles.Has(model.EtcdHost) {
		etcd = at.Etcd.Data
	}
	if o.Measure {
		measure = "yes"
	}
	if o.Resolv != nil && o.Resolv(t.ID) != "" {
		resolv = o.Resolv(t.ID)
	}
	vars := fmt.Sprintf("ADDRESS='%s' DATA='%s %s' ETCD='%s' MEASURE='%s' RESOLV='%s' SOCKETS='%s'\n", t.Address, t.images(at),
		at.Kubelet.Root, etcd, measure, resolv, sockets)
	a, err := host.Inspect(ctx, t.Host, host.Script{What: "check the host", Text: vars + podsScript(at) + at.Script(lookText)})
	if err != nil {
		away.Why = err.Error()
		return away
	}
	return read(t.ID, a)
}

func read(id model.HostID, a host.Reply) Host {
	h := Host{Host: id, Reached: true, Hostname: a.Text("hostname"), Routes: strings.Fields(a.Text("route")),
		Space:       disk.Parse(a.Text("space")),
		nameservers: strings.Fields(a.Text("resolv")), runtimes: strings.Fields(a.Text("runtimes")),
		noIPVS:    a.Text("ipvs") == "no",
		firewalls: strings.Fields(a.Text("active")), bridge: a.Text("bridge"), installer: a.Text("installer"), selinux: a.Text("selinux"),
		kernelRelease: a.Text("kernel"), noexec: a.Text("noexec"), fapolicyd: a.Text("fapolicyd") != "",
		noPluginDir: a.Text("noplugindir") != "", linked: strings.Fields(a.Text("links")),
		readonly: a.Text("readonly"), ufw: a.Text("ufw"), zone: a.Text("zone"), firewalld: a.Text("firewalld"),
		kernel: versionIn(a.Text("kernel")), systemd: versionIn(a.Text("systemd")), nft: versionIn(a.Text("nft"))}
	h.CPUs, _ = strconv.Atoi(a.Text("cpus"))
	if c := a.Text("container"); c == "" || c == "none" {
		h.ProductUUID = strings.ToLower(a.Text("uuid"))
	}
	if kib, err := strconv.ParseInt(a.Text("memory"), 10, 64); err == nil {
		h.MemoryBytes = kib << 10
	}
	h.pods = readPods(a)
	if nanos, err := strconv.ParseInt(a.Text("fsync"), 10, 64); err == nil {
		h.FsyncMicros = nanos / 1000
	}
	if l := strings.Fields(a.Text("link")); len(l) == 3 {
		h.Interface, h.MAC = l[0], l[1]
		h.MTU, _ = strconv.Atoi(l[2])
	}
	if kib, err := strconv.ParseInt(a.Text("etcd"), 10, 64); err == nil {
		h.etcdTakes = kib << 10
	}
	return h
}

// peers returns the ports on other hosts that a host must reach, as ADDRESS:PORT. If there are new hosts, it includes only the pairs of
// hosts that involve one.
func peers(t Target, all []Target, anyNew bool, o Options) (out []string) {
	for _, p := range all {
		if p.ID == t.ID || anyNew && !p.New && !t.New {
			continue
		}
		var ports []string
		if p.Roles.Has(model.ControlPlane) && (t.Roles.Node() || t.Roles.Has(model.LoadBalancerHost)) {
			ports = append(ports, o.Layout.APIServer.Port)
		}
		if p.Roles.Has(model.LoadBalancerHost) && t.Roles.Node() && p.EndpointPort != "" {
			ports = append(ports, p.EndpointPort)
		}
		if p.PeerPort != "" && t.PeerPort != "" {
			ports = append(ports, p.PeerPort)
		}
		if p.Roles.Has(model.EtcdHost) && t.Roles.Has(model.EtcdHost) {
			ports = append(ports, o.Layout.Etcd.PeerPort)
		}
		if p.Roles.Has(model.EtcdHost) && (t.Roles.Has(model.EtcdHost) || t.Roles.Has(model.ControlPlane)) {
			ports = append(ports, o.Layout.Etcd.ClientPort)
		}
		if p.Roles.Node() && t.Roles.Has(model.ControlPlane) {
			ports = append(ports, o.Layout.Kubelet.Port)
		}
		for _, port := range ports {
			out = append(out, p.Address+":"+port)
		}
	}
	return out[:min(len(out), mostPeers)]
}

// reach connects to peers from a host. It returns those that do not respond, and the source address used for each peer.
func reach(ctx context.Context, t Target, peers []string) (silent []string, from map[string]string, err error) {
	if len(peers) == 0 {
		return nil, nil, nil
	}
	a, err := host.Inspect(ctx, t.Host, host.Script{What: "connect to other hosts",
		Text: "PEERS='" + strings.Join(peers, " ") + "'\n" + reachText})
	if err == nil && a.Text("tried") != "yes" {
		return nil, nil, errors.New("bash is not installed")
	}
	return strings.Fields(a.Text("silent")), service.Pairs(a.Text("from"), " "), err
}

package preflight

import (
	"cmp"
	"context"
	"slices"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/finding"
)

// Target is a host to check.
type Target struct {
	ID      model.HostID
	Host    host.Host
	Address string // the address at which other hosts reach it
	Roles   model.Role
	New     bool   // nothing of the cluster is installed on it yet
	Away    string // why it cannot be queried, or ""
	// EndpointPort is the endpoint's port, if others reach the API servers through this host. PeerPort is the port on which the other
	// load balancers query it. Either may be empty.
	EndpointPort, PeerPort string
	VRRP                   bool     // it can hold the virtual IP
	OwnPlugins             bool     // the cluster file sets the kubelet's volume plugin directory
	MountsPlugins          bool     // a static pod mounts that directory
	Lacks                  []string // missing commands that packages must provide
	EtcdQuota              int64    // the quota of its etcd member's database, in bytes
	Nftables               bool     // its kube-proxy will use nftables
	ImageNFT               string   // the nft version in its kube-proxy image, if that was built locally
	ImageVersion           string   // that image's Kubernetes version; "" if the host's nft is used
	IPVS                   bool     // it is new, and its kube-proxy will use IPVS
	GetsBinaries           bool     // it is adopted, and quorate installs binaries on it
	Images                 string   // the container runtime's image directory; "" for the layout's default
	Ports                  []string // the ports on which the cluster's components listen
	StateDirs              []string // the StateDirectory of each unit that quorate writes
	Pods                   Pods
	Translated             bool                   // SSH reaches it at an address that is not its own, or through a jump host
	Tunnelled              func() []topology.Node // the nodes whose pods it reaches over VXLAN; may be nil
}

func (t Target) images(at layout.Layout) string { return cmp.Or(t.Images, at.Containerd.Root) }

// Report holds the facts about all hosts, and the findings.
type Report struct {
	Hosts    []Host       `json:"hosts"`
	Findings finding.List `json:"findings"`
}

// Options describes the cluster, and selects the optional checks.
type Options struct {
	Layout layout.Layout
	// Pods is the cluster's pod CIDR, or "" if unknown.
	Pods   string
	Plugin Plugin
	// Metrics is true if the cluster runs metrics-server.
	Metrics bool
	// Measure enables measuring the latency of etcd's disk, which writes a temporary file.
	Measure bool
	// Resolv returns the path of the resolv.conf that a host's pods get. If it is nil, /etc/resolv.conf is used.
	Resolv func(model.HostID) string
}

// Run inspects all targets concurrently, and then tests the connections between them. If there are new targets, only they are checked in
// full; otherwise, all are.
func Run(ctx context.Context, targets []Target, o Options) Report {
	r := Report{Hosts: make([]Host, len(targets)), Findings: finding.List{}}
	host.Each(targets, func(i int, t Target) { r.Hosts[i] = look(ctx, t, o) })
	var there []Target
	for i, t := range targets {
		if r.Hosts[i].Reached {
			there = append(there, t)
		}
	}
	anyNew := slices.ContainsFunc(targets, func(t Target) bool { return t.New })
	newCluster := !slices.ContainsFunc(targets, func(t Target) bool { return !t.New })
	silent, untried := make([][]string, len(targets)), make([]error, len(targets))
	from := make([]map[string]string, len(targets))
	host.Each(targets, func(i int, t Target) {
		if r.Hosts[i].Reached {
			silent[i], from[i], untried[i] = reach(ctx, t, peers(t, there, anyNew, o))
		}
	})
	for i, t := range targets {
		var found finding.List
		if untried[i] != nil {
			found.Addf(finding.Warning, "ports", "make sure that bash is installed, then run quorate doctor hosts again",
				"connections to other hosts could not be tested: %s", host.Reason(untried[i], string(t.ID)))
		}
		if len(silent[i]) > 0 { // between an existing host and a new one, whichever side notices
			found = append(found, blockedPorts(slices.Clone(silent[i]), there))
		}
		found = slices.Concat(found, wrongSource(t, from[i], there, o), behindNAT(t, r.Hosts[i], targets, silent, o),
			firewalls(t, r.Hosts[i], targets, o)) // an existing host must admit a new one
		if r.Hosts[i].Reached && (t.New || !anyNew) {
			found = slices.Concat(found, judge(t, r.Hosts[i], o.Layout), pods(t, r.Hosts[i].pods, o.Layout), duplicates(targets, r.Hosts, i),
				plugin(t, r.Hosts[i], o.Plugin, newCluster))
		} else if r.Hosts[i].Reached {
			found = append(found, execution(t, r.Hosts[i], o.Layout)...)
		}
		for _, f := range found {
			f.Host = string(t.ID)
			r.Findings = append(r.Findings, f)
		}
	}
	r.Findings.Sort()
	return r
}

// OK reports whether every host was reached and nothing was found.
func (r Report) OK() bool {
	return len(r.Findings) == 0 && !slices.ContainsFunc(r.Hosts, func(h Host) bool { return !h.Reached })
}

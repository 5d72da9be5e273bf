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

// Target is a host that is to be checked.
type Target struct {
	ID      model.HostID
	Host    host.Host
	Address string // by which the others call it
	Roles   model.Role
	New     bool   // nothing of the cluster is on it yet
	Away    string // why it is not asked; "": it is
	// EndpointPort is the endpoint's port, if others reach the API servers through this host,
	// and Peers the port where the other load balancers ask it; "": none.
	EndpointPort, PeerPort string
	VRRP                   bool     // it takes part in a virtual address
	OwnPlugins             bool     // the file says where its kubelet looks for volume plugins
	MountsPlugins          bool     // a static pod mounts that directory
	Lacks                  []string // commands that its packages must bring
	EtcdQuota              int64    // how large its member's database may grow, in bytes
	Nftables               bool     // its kube-proxy is to use nftables
	ImageNFT               string   // the version of nft that is in its kube-proxy's image; "": the host's is used, or one that fits all
	Images                 string   // where its container runtime keeps images; "": where the layout says
	Ports                  []string // on which the cluster's components listen there
	Pods                   Pods
	Translated             bool                   // SSH finds it at an address that is none of its own, or through another host
	Tunnelled              func() []topology.Node // whose pods it reaches by VXLAN; nil: nobody's
}

func (t Target) images(at layout.Layout) string { return cmp.Or(t.Images, at.Containerd.Root) }

// Report is what was seen of all hosts, and what is wrong.
type Report struct {
	Hosts    []Host       `json:"hosts"`
	Findings finding.List `json:"findings"`
}

// Options are how thorough a look is, and where things lie.
type Options struct {
	Layout layout.Layout
	// Pods is the cluster's network of pods; "": not known.
	Pods   string
	Plugin Plugin
	// Metrics says that the cluster runs metrics-server.
	Metrics bool
	// Measure writes a file to see how fast etcd's disk is.
	Measure bool
	// Resolv is the resolv.conf that a host's pods get; nil: the system's own.
	Resolv func(model.HostID) string
}

// Run asks all targets side by side, then each whether it reaches the others.
// Findings are about new targets, or about all when none is new.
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
		}
		for _, f := range found {
			f.Host = string(t.ID)
			r.Findings = append(r.Findings, f)
		}
	}
	r.Findings.Sort()
	return r
}

// OK says that every host answered and nothing was found.
func (r Report) OK() bool {
	return len(r.Findings) == 0 && !slices.ContainsFunc(r.Hosts, func(h Host) bool { return !h.Reached })
}

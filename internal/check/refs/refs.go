package refs

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// Kind is the kind of file or object that contains a mention.
type Kind string

// The kinds of file that are expected to contain addresses.
const (
	LoadBalancer Kind = "load balancer"
	Kubeconfig   Kind = "kubeconfig"
	Unit         Kind = "unit"
	Manifest     Kind = "static pod"
	Certificate  Kind = "certificate"
	HostsFile    Kind = "hosts file"
	Cron         Kind = "cron"
	CNI          Kind = "CNI"
	Script       Kind = "script" // run by a unit or a timer
	Kubeadm      Kind = "kubeadm configuration"
	Settings     Kind = "settings" // other files under /etc
)

// The kinds of cluster object.
const (
	Member    Kind = "etcd member"
	Node      Kind = "node"
	Endpoint  Kind = "endpoint"
	ConfigMap Kind = "ConfigMap"
	Secret    Kind = "Secret"
	Workload  Kind = "workload"
)

// The values of Mention.Host for mentions that are not on one of the cluster's hosts.
const (
	InCluster = "cluster"
	Here      = "this machine"
)

// Mention is an occurrence of a host's name or address.
type Mention struct {
	Host  string // the host on which it was found, InCluster or Here
	Kind  Kind
	Place string // a path, or the name of an object
	Line  int    // 0 if unknown
	Name  string // the host's name or address
	Port  string
	// Certain is true if anything in this position should be a host of the cluster.
	Certain bool
	// Why and Fix are set if the caller has already found the mention to be a problem.
	Why, Fix string
}

// Cluster is what Evaluate needs to know about a cluster.
type Cluster struct {
	Endpoint string             // the host:port that clients should use, or ""
	Live     map[string]bool    // names and addresses of its hosts
	Declared map[string]bool    // the endpoint's host and the file's certSANs: live unless they are known to be gone
	Gone     map[string]string  // maps the names and addresses of removed hosts, and previous addresses, to their host name
	Current  map[string]string  // maps the names of its hosts to their addresses
	Ports    map[string]bool    // the API server and etcd ports, which mark an address as a cluster host's
	Networks []netip.Prefix     // the pod and Service CIDRs
	CA       []byte             // its CA certificate as DER, or nil if unknown
	Own      map[[2]string]bool // files that quorate writes, by host and path
	Fence    string             // the file that blocks lost hosts from etcd, and so names them on purpose
	// Issued has the SANs with which apply would issue a certificate, by host and path. It omits those that apply only renews.
	Issued map[[2]string][]string

	EtcdClientPort, EtcdPeerPort string
}

// Ref is a stale reference.
type Ref struct {
	Host  string `json:"host"`
	Kind  Kind   `json:"kind"`
	Place string `json:"place"`
	Line  int    `json:"line"` // 0 if unknown
	Names string `json:"names"`
	Why   string `json:"why"`
	Fix   string `json:"fix"`
}

// Report lists the stale references.
type Report struct {
	Refs       []Ref    `json:"refs"`
	More       int      `json:"more"`     // the number of references beyond those listed
	NotChecked []string `json:"notAsked"` // what could not be searched, and why
}

// most is the maximum number of references that a report lists.
const most = 200

// Evaluate returns a report of the stale mentions. notChecked describes what could not be searched, and is copied into the report.
func Evaluate(c Cluster, mentions []Mention, notChecked []string) Report {
	r := Report{Refs: []Ref{}, NotChecked: append([]string{}, notChecked...)}
	c = c.withInferred(mentions)
	for _, m := range mentions {
		if why := cmp.Or(m.Why, c.stale(m)); why != "" {
			r.Refs = append(r.Refs, Ref{Host: m.Host, Kind: m.Kind, Place: m.Place, Line: m.Line, Names: m.named(), Why: why,
				Fix: cmp.Or(m.Fix, c.fix(m))})
		}
	}
	slices.SortFunc(r.Refs, func(a, b Ref) int {
		return cmp.Or(cmp.Compare(a.Host, b.Host), cmp.Compare(a.Place, b.Place), cmp.Compare(a.Line, b.Line), cmp.Compare(a.Names, b.Names))
	})
	r.Refs = slices.Compact(r.Refs)
	if n := len(r.Refs); n > most {
		r.Refs, r.More = r.Refs[:most], n-most
	}
	return r
}

// OK reports whether everything was searched and nothing was found.
func (r Report) OK() bool { return len(r.Refs) == 0 && len(r.NotChecked) == 0 }

func (m Mention) named() string {
	switch {
	case m.Port == "":
		return m.Name
	case strings.Contains(m.Name, ":"):
		return "[" + m.Name + "]:" + m.Port
	}
	return m.Name + ":" + m.Port
}

// stale returns the reason why a mention is stale, or "" if it is not or that cannot be determined.
func (c Cluster) stale(m Mention) string {
	name := strings.ToLower(strings.TrimSuffix(m.Name, "."))
	a, err := netip.ParseAddr(name)
	address := err == nil
	if address {
		a = a.Unmap()
		name = a.String()
	}
	isFenced := c.Fence != "" && m.Place == c.Fence
	if c.Live[name] || name == "" || name == "localhost" || isFenced {
		return ""
	}
	inside := func(p netip.Prefix) bool { return p.Contains(a) }
	if address && (a.IsLoopback() || a.IsUnspecified() || slices.ContainsFunc(c.Networks, inside)) {
		return ""
	}
	host, gone := c.Gone[name]
	if !gone && !address {
		short, _, _ := strings.Cut(name, ".")
		host, gone = c.Gone[short]
		gone = gone && !c.Live[short]
	}
	switch {
	case c.Declared[name] && (!gone || m.Kind == Certificate || listsSANs(m)):
		return ""
	case gone && host == "":
		return "no host in the cluster has this address"
	case gone && c.Current[host] != "":
		return host + " has moved to " + c.Current[host]
	case gone && host == name:
		return "it left the cluster"
	case gone:
		return host + " left the cluster"
	case m.Certain, address && c.Ports[m.Port]:
		return "no host in the cluster has this " + map[bool]string{true: "address", false: "name"}[address]
	}
	return ""
}

// fix returns the advice for a stale mention.
func (c Cluster) fix(m Mention) string {
	instead := c.replacement(m)
	if c.Own[[2]string{m.Host, m.Place}] {
		return "run quorate apply; it writes this file"
	}
	switch m.Kind {
	case Kubeconfig:
		return "write a new one with quorate kubeconfig, or set its server to " + instead
	case LoadBalancer:
		if c.Current[c.Gone[m.Name]] != "" {
			return "replace it with " + instead + " and reload the load balancer, or restart its pod"
		}
		return "remove this server and reload the load balancer, or restart its pod"
	case Workload:
		return "set KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT to " + instead
	case Kubeadm:
		return "remove it, or replace it with " + instead + ", before kubeadm is run with this file again"
	case Unit:
		if m.Port != "" && m.Port == c.EtcdPeerPort {
			return "remove this member from the list; no restart is needed, because etcd reads the list only while it has no data"
		}
		return "replace the address, then run systemctl daemon-reload and restart the unit when the cluster is healthy"
	case Manifest:
		return "replace the address on one host at a time, since the kubelet restarts the pod; etcd reads --initial-cluster " +
			"only while it has no data"
	case Certificate:
		if sans, issued := c.Issued[[2]string{m.Host, m.Place}]; !issued || slices.Contains(sans, m.Name) {
			return "quorate apply does not remove this name; reissue the certificate without it the next time you renew it"
		}
		return "run quorate apply, or reissue it without this name"
	case Member:
		return "run quorate apply, which removes it; quorate etcd members shows it"
	case Node:
		return "run quorate apply; if the host will not come back, quorate forget " + m.Name
	case Endpoint:
		return "it expires once no API server on that host renews its lease; if it remains, make sure that none is still running there"
	case ConfigMap, Secret:
		namespace, name, _ := strings.Cut(m.Place, "/")
		name, _, _ = strings.Cut(name, " ")
		return fmt.Sprintf("kubectl -n %s edit %s %s: remove it or replace it with %s, then restart the pods that read it", namespace,
			strings.ToLower(string(m.Kind)), name, instead)
	case CNI:
		return "replace it with " + instead + ", then restart the network plugin's pods on this host"
	}
	return "remove the line, or replace it with " + instead
}

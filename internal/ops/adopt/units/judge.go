package units

import (
	"cmp"
	"fmt"
	"net"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/ops/adopt/ownetcd"
	"quorate.dev/quorate/internal/util/lists"
)

// soon is how long before its expiry a certificate is reported.
const soon = 60 * 24 * time.Hour

// findings returns the findings for each host, followed by those for the cluster as a whole.
func (c Cluster) findings() Findings {
	g := new(Findings)
	for _, h := range c.Hosts {
		if h.Problem != "" {
			g.add(h.Name, "could not be inspected: "+h.Problem, "this report says nothing about this host")
			continue
		}
		h.services(g)
		c.stoppedKubelet(h, g)
		h.apiServer(g)
		h.etcd(g)
		h.certs(g)
		h.exposedKeys(g)
		h.dependents(g)
	}
	c.keys(g)
	c.names(g)
	return *g
}

func (h Host) services(g *Findings) {
	for _, s := range h.Services {
		switch {
		case s.Problem != "":
			g.add(h.Name, s.Component+": "+s.Problem, "its flags are unknown and cannot be changed safely")
		case s.Changed:
			g.add(h.Name, s.Component+" is running with flags that differ from its files",
				"its next start, including after a power loss, uses the flags in the files: make sure that they are intended")
		}
		if s.Active != "active" || s.Enabled != "enabled" {
			g.add(h.Name, fmt.Sprintf("unit %s is %s and %s", s.Unit, s.Active, s.Enabled), "it may not start after a reboot")
		}
	}
}

// stoppedKubelet reports a node whose kubelet is down, although no certificate has expired.
func (c Cluster) stoppedKubelet(h Host, g *Findings) {
	if c.isNode(h) && !h.runs(model.Kubelet) {
		g.add(h.Name, "it is registered as a node, but no kubelet is running",
			"quorate will not manage that kubelet, and leaves the host out of the file if it is only a worker: start it, and adopt again")
	}
}

func (h Host) apiServer(g *Findings) {
	s, is := h.Service("kube-apiserver")
	if !is || s.Problem != "" {
		return
	}
	if ip := net.ParseIP(s.flags.One("bind-address")); ip != nil && !ip.IsUnspecified() {
		g.add(h.Name, "its API server listens on the host's address only", "checks and clients on the host itself cannot reach it on loopback")
	}
	if s.flags.One("anonymous-auth") == "false" {
		g.add(h.Name, "anonymous requests are refused",
			"load balancers cannot query /readyz without a client certificate, and TCP checks do not detect a hung server")
	}
	if s.flags.One("encryption-provider-config") == "" {
		g.add(h.Name, "Secrets are not encrypted at rest", "anyone who can read etcd's data or a snapshot can read them")
	}
	if resources, onlyEvents := s.ownEtcd().Elsewhere(); len(resources) > 0 {
		fix := "back it up and keep it running yourself"
		if onlyEvents {
			fix = "if you can do without the existing Events, remove the flag from the unit and restart it"
		}
		g.add(h.Name, "its API server stores "+strings.Join(resources, ", ")+" in another etcd (--etcd-servers-overrides)",
			ownetcd.OverrideImpact+": "+fix)
	}
	ca := s.flags.One("client-ca-file")
	if ca != "" && ca == s.flags.One("etcd-cafile") {
		g.add(h.Name, ca+" is the client CA of both the API server and etcd",
			"every certificate that it has issued, even a kubelet's or a user's, grants access to etcd and bypasses authorization")
	}
	if ca != "" && ca == s.flags.One("requestheader-client-ca-file") && len(s.flags.List("requestheader-allowed-names")) == 0 {
		g.add(h.Name, ca+" is also the CA of the aggregation layer, and no client names are required",
			"every client certificate can impersonate any user: set --requestheader-allowed-names")
	}
	if h.publicKey == ca && ca != "" {
		g.add(h.Name, "service account tokens are signed with the key of "+ca,
			"rotating the CA invalidates all tokens, and the key must stay on every control plane node")
	}
}

func (h Host) etcd(g *Findings) {
	for _, unit := range h.otherEtcd {
		g.add(h.Name, "the etcd of unit "+unit+" is not the member behind --etcd-servers",
			"quorate does not manage it, and new hosts do not get it")
	}
	s, is := h.Service("etcd")
	if !is || s.Problem != "" {
		return
	}
	if s.flags.One("initial-cluster-state") == "new" || s.flags.One("initial-cluster-state") == "" {
		g.add(h.Name, "etcd always starts with --initial-cluster-state=new",
			"if it loses its data while it cannot reach its peers, it starts as the same member with an empty log, and its vote can undo "+
				"acknowledged writes: keep it stopped, remove the member and add it again")
	}
	if forced := s.flags.One("force-new-cluster"); forced != "" && forced != "false" {
		g.add(h.Name, "etcd always starts with --force-new-cluster",
			"its next start removes all other members: remove the flag before adding any")
	}
	for at := range strings.SplitSeq(cmp.Or(s.Flag("listen-client-urls"), defaultClientURL)+","+s.Flag("listen-peer-urls"), ",") {
		who := "anyone who can reach it"
		if etcd.OnLoopback(at) {
			who = "every process on the host"
		}
		if strings.HasPrefix(at, "http:") {
			g.add(h.Name, "etcd serves "+at+" without certificates", who+" can read and write all of the cluster's data")
		}
	}
	if h.v2 != "" {
		g.add(h.Name, "snapshots and backups omit "+h.v2, etcd.V2Advice)
	}
	data, wal := s.flags.One("data-dir"), s.flags.One("wal-dir")
	if wal != "" && wal != path.Join(data, "member", "wal") {
		g.add(h.Name, "etcd's WAL is in "+wal+", outside "+data, "a backup or a move of its data must include both")
	}
}

func (h Host) certs(g *Findings) {
	for _, c := range h.Certs {
		switch {
		case c.Problem != "":
			g.add(h.Name, c.Path+": "+c.Problem, "its validity is unknown")
		case !h.now.IsZero() && c.Until.Before(h.now):
			g.add(h.Name, c.Path+" expired on "+c.Until.Format(time.DateOnly), "new connections that use it fail")
		case !h.now.IsZero() && c.Until.Before(h.now.Add(soon)):
			g.add(h.Name, c.Path+" expires on "+c.Until.Format(time.DateOnly), "renew it before then")
		}
	}
}

// beside returns the path at which cfssl stores a certificate's key.
func beside(cert string) string {
	return strings.TrimSuffix(cert, path.Ext(cert)) + "-key" + path.Ext(cert)
}

// keysBeside returns the paths at which cfssl and OpenSSL's users store a certificate's key.
func keysBeside(cert string) []string {
	return []string{beside(cert), strings.TrimSuffix(cert, path.Ext(cert)) + ".key"}
}

func (h Host) exposedKeys(g *Findings) {
	for _, k := range h.Keys {
		if mode, err := strconv.ParseUint(k.Mode, 8, 12); err == nil && mode&0o004 != 0 {
			g.add(h.Name, "the private key "+k.Path+" has mode "+k.Mode, "every user who can enter its directory can read it")
		}

		ofCA := slices.ContainsFunc(h.Certs, func(c Certificate) bool { return c.CA && slices.Contains(keysBeside(c.Path), k.Path) })
		if ofCA && !h.runs(model.APIServer) && !h.runs(model.Etcd) {
			g.add(h.Name, "it has the CA key "+k.Path+", but is not a control plane node",
				"whoever controls this host controls the cluster: delete this copy if a control plane node has the key")
		}
	}
}

func (h Host) dependents(g *Findings) {
	for _, s := range h.uses.Others {
		g.add(h.Name, s.String()+" uses the cluster's CA or etcd",
			"quorate does not update the server addresses in it, and renews its own certificates only if spec.adopted.certificates lists them")
	}
}

// keys reports CAs whose key was not found, and server certificates whose key is shared by several hosts.
func (c Cluster) keys(g *Findings) {
	at, found := map[string][]string{}, map[string]bool{}
	var shared, cas []string
	for _, h := range c.Hosts {
		signs := h.flag("kube-controller-manager", "cluster-signing-cert-file")
		for _, cert := range h.Certs {
			for _, k := range h.Keys {
				is := slices.Contains(keysBeside(cert.Path), k.Path) ||
					cert.Path == signs && k.Path == h.flag("kube-controller-manager", "cluster-signing-key-file")
				switch {
				case is && cert.CA:
					found[cert.Path] = true
					found[string(cert.text)] = true
				case is && len(cert.Names) > 0:
					id := cert.Path + " " + k.digest
					at[id], shared = append(at[id], h.Name), append(shared, id)
				}
			}
			if cert.CA && !found[string(cert.text)] { // workers come last, and may have a copy at another path
				cas = append(cas, cert.Path)
			}
		}
	}
	for _, ca := range lists.Set(cas) {
		if !found[ca] {
			g.add(strings.Join(c.controlPlanes(), ", "), "the key of "+ca+" was found on no host",
				"certificates cannot be renewed or issued, so hosts cannot join or change their addresses; if it is etcd's CA, quorate cannot "+
					"restore etcd either: "+
					"put it next to the certificate on a control plane node, or pass a Kubernetes CA's key to adopt with --ca-key")
		}
	}
	for _, id := range lists.Set(shared) {
		cert, _, _ := strings.Cut(id, " ")
		if len(at[id]) > 1 {
			g.add(strings.Join(at[id], ", "), "they share the certificate "+cert+" with its key",
				"if the key leaks on one host, it must be replaced on all; new hosts get their own")
		}
	}
}

func (c Cluster) controlPlanes() (out []string) {
	for _, h := range c.Hosts {
		if _, is := h.Service("kube-apiserver"); is {
			out = append(out, h.Name)
		}
	}
	return out
}

// names reports server lists that do not match the servers that are running.
func (c Cluster) names(g *Findings) {
	var etcd, api []string
	for _, h := range c.Hosts {
		if _, is := h.Service("etcd"); is {
			etcd = append(etcd, h.Address)
		}
		if _, is := h.Service("kube-apiserver"); is {
			api = append(api, h.Address)
		}
		if h.Problem != "" { // not inspected, so it may run either
			etcd, api = append(etcd, h.Address), append(api, h.Address)
		}
	}
	for _, h := range c.Hosts {
		s, _ := h.Service("kube-apiserver")
		g.compare(h.Name, "--etcd-servers of kube-apiserver", s.flags.List("etcd-servers"), etcd, "etcd")
		s, _ = h.Service("etcd")
		g.compare(h.Name, "--initial-cluster of etcd", s.initialCluster(), etcd, "etcd")
		for _, b := range h.Balancers {
			for _, p := range b.Pools {
				g.compare(h.Name, "pool "+p.Name+" of "+b.Path, p.Servers, api, "an API server")
			}
		}
	}
}

// compare reports listed servers that are not running, and running servers that are not listed. It ignores a list that contains none of
// the running servers, because that list serves another purpose.
func (g *Findings) compare(host, list string, has, runs []string, what string) {
	in := lists.Map(has, etcd.HostOf)
	if !slices.ContainsFunc(in, func(at string) bool { return slices.Contains(runs, at) }) {
		return
	}
	for _, at := range in {
		if !slices.Contains(runs, at) {
			g.add(host, fmt.Sprintf("%s lists %s, where %s was not observed running", list, at, what),
				"that host may have been removed, or may be down")
		}
	}
	for _, at := range runs {
		if !slices.Contains(in, at) {
			g.add(host, fmt.Sprintf("%s does not list %s, where %s runs", list, at, what), "this host does not use it")
		}
	}
}

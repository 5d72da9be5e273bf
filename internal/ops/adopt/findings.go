package adopt

import (
	"fmt"
	"maps"
	"net"
	"net/url"
	"path"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/ops/adopt/ownetcd"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/lists"
)

// Findings are what the user should know before changing the cluster.
type Findings []finding.Finding

// MarshalJSON encodes the findings with the field names of the released JSON format.
func (all Findings) MarshalJSON() ([]byte, error) {
	type oddity struct {
		Host  string        `json:"host,omitempty"`
		What  string        `json:"what"`
		Means string        `json:"means"`
		Level finding.Level `json:"level"`
		Fix   string        `json:"fix,omitempty"`
	}
	return finding.JSON(all, func(f finding.Finding) oddity { return oddity{f.Host, f.Problem, f.Impact, f.Level, f.Fix} })
}

// note records a finding that needs no action. what is a format string for args.
func (m *maker) note(host, what, impact string, args ...any) {
	m.findings = append(m.findings, finding.Finding{Host: host, Level: finding.Note, Problem: fmt.Sprintf(what, args...), Impact: impact})
}

// warn records something that limits quorate or endangers the cluster.
func (m *maker) warn(host, impact, fix, format string, args ...any) {
	m.findings = append(m.findings, finding.Finding{Host: host, Level: finding.Warning, Problem: fmt.Sprintf(format, args...),
		Impact: impact, Fix: fix})
}

// checkCluster records the findings that do not arise while the file is composed.
func (m *maker) checkCluster(r Report) {
	for i, v := range r.Versions[:max(0, len(r.Versions)-1)] {
		if next := r.Versions[i+1]; next.Component == v.Component && v.Component != "runtime" {
			m.warn("", "the first plan may not be empty", "read the plan before you apply it", "%s is %s on %s but %s on %s", v.Component,
				v.Version, strings.Join(v.Hosts, ", "), next.Version, strings.Join(next.Hosts, ", "))
		}
	}
	m.checkExpiry(r.Certificates)
	m.checkCAKeys()
	m.checkEtcdDirs()
	m.checkPublished()
	if m.EtcdErr != nil {
		m.warn("", "hosts that run only etcd are missing from the file", "", "etcd's members could not be listed: %v", m.EtcdErr)
	}
	if n := len(m.Members); n > 0 && n%2 == 0 {
		m.note("", "etcd has %d members, which tolerate no more failures than %d", "", n, n-1)
	}
	if m.API.Tokens == 0 {
		m.note("", "no bootstrap token is valid; only a manual kubeadm join needs one (quorate token create)", "")
	}
	for _, x := range m.Machines {
		switch {
		case m.file.OriginOf(x.Name, false) == model.Elsewhere: // the finding on etcd covers it
		case x.Seen.Err != nil:
			m.warn(x.Name, "the file has only what the cluster knows about this host", "restore SSH access and run adopt again",
				"could not be inspected: %s", host.Reason(x.Seen.Err, x.Name))
		default:
			m.checkHost(x)
		}
	}
}

// checkCAKeys reports the CAs whose key is on no control plane node.
func (m *maker) checkCAKeys() {
	at := goal.LayoutOf(&m.file).PKI
	keys := []string{at.CA.Key, at.FrontProxyCA.Key}
	if m.cc.Etcd.External == nil {
		keys = append(keys, at.EtcdCA.Key)
	}
	for _, x := range m.controlPlanes() {
		keys = lists.Without(keys, x.Seen.Keys)
	}
	if file := m.Options.CAKeyFile; file != "" && slices.Contains(keys, at.CA.Key) {
		if _, matches := pki.KeyOf(m.Options.CAKey, [][]byte{[]byte(m.first.Seen.Certs[at.CA.Cert])}); matches {
			m.file.Spec.PKI.CAKeyFile, keys = file, lists.Without(keys, []string{at.CA.Key})
		} else {
			m.warn("", "it is not used", "pass the right file with --ca-key", "%s does not contain the key for %s", file, at.CA.Cert)
		}
	}
	if len(keys) > 0 {
		m.warn("", "quorate cannot issue or renew certificates from a CA without its key, and new nodes need such certificates",
			"before you add nodes or renew certificates, copy the key to a control plane node, or pass the Kubernetes CA's with --ca-key",
			"no inspected control plane node has %s",
			strings.Join(keys, " or "))
	}
}

func (m *maker) checkHost(x Machine) {
	s := x.Seen
	if observe.ClockSkewed(s.Offset) {
		m.warn(x.Name, "quorate makes no changes on this host", "synchronize its clock", "its clock is off by %s", s.Offset)
	}
	for _, command := range s.Lacks {
		m.warn(x.Name, "quorate needs it to check the host's services", "install it", "%s is not installed", command)
	}
	if n := x.Node; n != nil && (!n.Ready || n.Cordoned) {
		m.note(x.Name, "the node is not ready or is cordoned", "quorate uncordons only nodes that it cordoned itself")
	}
	if m.dockershim(s) && x.onDocker() {
		m.warn(x.Name, "Kubernetes "+release.NoDockershim.String()+" has no dockershim, so upgrades stop before it",
			"migrate the node to containerd, or replace it: new nodes get containerd", "the container runtime is Docker with dockershim")
	} else if _, shim := s.Process("cri-dockerd"); shim || x.Node != nil && strings.HasPrefix(x.Node.Runtime, "docker://") {
		m.warn(x.Name, "quorate cannot upgrade the cluster while a node runs Docker",
			"migrate the node to containerd, or replace it: new nodes get containerd", "the container runtime is Docker with cri-dockerd")
	}
	if x.Node != nil {
		m.checkRegistries(x)
		m.checkKubeletAccess(x)
	}
	vip := s.virtualIP()
	if address := s.kubeVIPAddress(); address != "" && x.ControlPlane() {
		m.note(x.Name, "a kube-vip static pod announces %s",
			"new control plane nodes get a copy if loadBalancer.kind is local, or the endpoint is that address and the API servers' port", address)
	} else if vip != "" {
		m.note(x.Name, "%s runs here", "quorate does not manage it, and new nodes do not get it", vip)
	}
	if x.ControlPlane() {
		m.checkControlPlane(x, vip)
		m.checkLeftovers(x)
	}
}

func (m *maker) checkControlPlane(x Machine, vip string) {
	s := x.Seen
	if strings.EqualFold(s.Flag("kube-apiserver", "anonymous-auth"), "false") {
		m.warn(x.Name, "quorate cannot check that it is ready, and starts nothing that depends on it", "",
			"the API server rejects anonymous requests to /readyz")
	}
	at := goal.LayoutOf(&m.file).Etcd
	version, _, _ := strings.Cut(imageTag(s, "etcd"), "-") // an old member is also checked on its client port
	if _, pod := s.Manifest("etcd"); pod && m.cc.Etcd.External == nil && release.EtcdHealthParameters.In(version) &&
		!servesHTTP(s.Flag("etcd", "listen-metrics-urls"), strings.Trim(at.Local, "[]"), at.MetricsPort) {
		m.warn(x.Name, "quorate cannot check this member's health, and starts nothing that depends on it",
			"make that the first URL in --listen-metrics-urls", "the etcd static pod has no health endpoint at http://%s:%s", at.Local,
			at.MetricsPort)
	}
	if resources, onlyEvents := s.ownEtcd(nil).Elsewhere(); len(resources) > 0 {
		fix := "back it up and keep it running yourself; do not remove the flag, because the objects would not move to the main etcd"
		if onlyEvents {
			fix = "set etcd-servers-overrides: [] in spec.components.kube-apiserver.extraArgs and apply; the existing objects do not move " +
				"to the main etcd, so this suits only Events"
		}
		m.warn(x.Name, ownetcd.OverrideImpact, fix, "the API server stores %s in another etcd (--etcd-servers-overrides)",
			strings.Join(resources, ", "))
	}
	pods := s.staticPods()
	for _, v := range component.MadeByKubeadm {
		delete(pods, path.Join(s.ManifestDir, v.String()+".yaml"))
	}
	for _, file := range slices.Sorted(maps.Keys(pods)) {
		if (vip == "" || !podRuns(pods[file], vip)) && !slices.Contains(s.secondManifests(), file) {
			m.note(x.Name, "%s is not one of kubeadm's static pods", "it stays, but new control plane nodes do not get it", file)
		}
	}
}

// servesHTTP reports whether an etcd that listens on these URLs accepts plain HTTP at a loopback address and port. On an unspecified
// address it listens in both IP families, and on localhost only in IPv4.
func servesHTTP(urls, loopback, port string) bool {
	return slices.ContainsFunc(strings.Split(urls, ","), func(text string) bool {
		u, err := url.Parse(strings.TrimSpace(text))
		if err != nil || u.Scheme != "http" || u.Port() != port {
			return false
		}
		name := u.Hostname()
		ip := net.ParseIP(name)
		return name == "" || ip.IsUnspecified() || ip.Equal(net.ParseIP(loopback)) || name == "localhost" && loopback == layout.Loopback
	})
}

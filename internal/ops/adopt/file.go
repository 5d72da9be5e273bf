package adopt

import (
	"cmp"
	"errors"
	"net"
	"net/netip"
	"path"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/render/kubeadm"
	"quorate.dev/quorate/internal/util/lists"
)

// maker turns a survey into a cluster file, and collects what the user should know.
type maker struct {
	Survey
	cc       kubeadm.Stored
	first    Machine // the control plane node that supplies the values which should be equal on all
	file     spec.Cluster
	access   string // how the nodes reach the API servers, for the report
	proxy    proxy  // the workers' node-local proxy, if they have one
	findings Findings
}

// compose builds the cluster file.
func (m *maker) compose() error {
	if m.API.Kubeadm == "" {
		return errors.New("the cluster cannot be adopted: it has no kubeadm configuration (ConfigMap kube-system/kubeadm-config), and its " +
			"control plane does not run as systemd units; nothing was changed")
	}
	var err error
	if m.cc, err = kubeadm.Read([]byte(m.API.Kubeadm)); err != nil {
		return err
	}
	planes := m.controlPlanes()
	if len(planes) == 0 {
		return errors.New("the connection to every control plane node was lost during the inspection; next: run adopt again")
	}
	own := planes[0].Seen.ownEtcd(m.Members)
	for i, x := range m.Machines {
		m.Machines[i].Seen = x.Seen.onlyMemberOf(own)
	}
	m.first = m.controlPlanes()[0]
	m.file = spec.Cluster{APIVersion: spec.APIVersion, Kind: spec.Kind, Metadata: spec.Metadata{Name: m.name()}}
	s := &m.file.Spec
	version := service.ImageVersion(m.first.Seen.container("kube-apiserver").Image) // without a vendor's suffix
	version = cmp.Or(version, service.ImageVersion(":"+m.cc.KubernetesVersion), m.cc.KubernetesVersion)
	s.Kubernetes = spec.Kubernetes{Version: version, Flavour: spec.FlavourKubeadm}
	s.Encryption.Provider, s.Addons.OwnDNS, s.SSH = spec.EncryptionNone, true, m.Options.SSH
	m.adopted()
	recordImages(s.Adopted, m.cc, s.Kubernetes.Version)
	m.etcd()
	m.loadBalancer()
	m.network()
	m.certSANs()
	m.kubelets()
	m.keys()
	m.versions()
	m.runtime()
	m.recordDNS()
	m.hosts()
	return nil
}

var notInLabel = regexp.MustCompile(`[^a-z0-9-]+`)

// name returns the name that the user chose, or else kubeadm's as a DNS label.
func (m *maker) name() string {
	if m.Options.Name != "" {
		return m.Options.Name
	}
	label := strings.TrimLeft(notInLabel.ReplaceAllString(strings.ToLower(m.cc.ClusterName), "-"), "-")
	label = cmp.Or(strings.TrimRight(label[:min(len(label), validation.DNS1123LabelMaxLength)], "-"), "kubernetes")
	if m.cc.ClusterName != "" && label != m.cc.ClusterName {
		m.note("", "the cluster name %s is not a DNS label, so the file calls it %s (--name chooses another)", "", m.cc.ClusterName, label)
	}
	return label
}

// certSANs records the names that new API server certificates need in addition to the defaults and the hosts' own. It omits a name that
// any existing certificate lacks, because the first plan would otherwise reissue that certificate.
func (m *maker) certSANs() {
	s := &m.file.Spec
	domain := cmp.Or(s.Network.DNSDomain, "cluster.local")
	endpoint, _, _ := net.SplitHostPort(s.ControlPlaneEndpoint)
	implied := []string{"kubernetes", "kubernetes.default", "kubernetes.default.svc", "kubernetes.default.svc." + domain, "localhost",
		layout.Loopback, "::1", endpoint}
	for cidr := range strings.SplitSeq(s.Network.ServiceCIDR, ",") {
		if p, err := netip.ParsePrefix(cidr); err == nil {
			implied = append(implied, p.Masked().Addr().Next().String())
		}
	}
	for _, x := range m.Machines {
		implied = append(implied, x.Name, x.Name+"."+domain, x.Internal, x.Seen.Hostname)
	}
	all := lists.Map(m.cc.APIServer.CertSANs, strings.ToLower)
	var certs [][]string
	for _, x := range m.controlPlanes() {
		if c, err := pki.First(x.Seen.Certs[x.Seen.Flag("kube-apiserver", "tls-cert-file")]); err == nil {
			sans := lists.Map(sansOf(c), strings.ToLower)
			all, certs = append(all, sans...), append(certs, sans)
		}
	}
	all = lists.Add(nil, lists.Without(all, implied)...)
	s.CertSANs = lists.Where(all, func(san string) bool {
		return !slices.ContainsFunc(certs, func(sans []string) bool { return !slices.Contains(sans, san) })
	})
	if partial := lists.Without(all, s.CertSANs); len(partial) > 0 {
		m.note("", "not every API server certificate includes %s", "add a name to spec.certSANs to have it in all of them",
			strings.Join(partial, ", "))
	}
}

func (m *maker) network() {
	n := &m.file.Spec.Network
	of := m.cc.Networking
	running := func(program, flag, configured string) string {
		is := cmp.Or(m.first.Seen.Flag(program, flag), configured)
		if is != configured {
			m.note(m.first.Name, "%s has --%s=%s, but kubeadm's configuration has %q", "the file and new nodes use the flag", program, flag, is,
				configured)
		}
		return is
	}
	n.CNI, n.DNSDomain = spec.CNINone, of.DNSDomain
	n.PodCIDR = running("kube-controller-manager", "cluster-cidr", of.PodSubnet)
	n.ServiceCIDR = running("kube-apiserver", "service-cluster-ip-range", of.ServiceSubnet)
	n.ClearHostBits()
	n.NodePortRange = m.first.Seen.Flag("kube-apiserver", "service-node-port-range")
	n.ReadMaskSizes(func(flag string) string { return m.first.Seen.Flag("kube-controller-manager", flag) })
	if n.PodCIDR == "" {
		m.note("", "kubeadm's configuration has no podSubnet", "the file uses quorate's default pod CIDR, which has no effect on this cluster")
	}
	var proxy struct{ Mode string }
	if err := yaml.Unmarshal([]byte(m.API.KubeProxy), &proxy); err != nil {
		m.note("", "kube-proxy's configuration cannot be read: %v", "the file has kubeadm's default mode, which has no effect on this "+
			"cluster", err)
	}
	if n.ProxyMode = cmp.Or(proxy.Mode, "iptables"); n.ProxyMode == "userspace" {
		n.ProxyMode = "iptables"
		m.note("", "kube-proxy runs in userspace mode", "the file has the mode iptables, which has no effect on this cluster")
	}
	if n.ProxyMode == "nftables" && release.NFTablesByDefault.In(m.file.Spec.Kubernetes.Version) {
		n.ProxyMode = "" // after a manual switch to another mode, the key would ask to switch back
	}
}

// keys takes the key algorithm from the API server's certificate.
func (m *maker) keys() {
	c, err := pki.First(m.first.Seen.Certs[m.first.Seen.Flag("kube-apiserver", "tls-cert-file")])
	if err != nil {
		m.note(m.first.Name, "the API server's certificate was not found", "its names and key algorithm are not in the file")
		return
	}
	p := &m.file.Spec.PKI
	p.KeyAlgorithm = pki.AlgorithmOf(c.PublicKey)
	if !slices.Contains([]string{pki.ECDSAP256, pki.RSA2048, pki.RSA3072, pki.RSA4096}, p.KeyAlgorithm) {
		m.note(m.first.Name, "the API server's key is %s", "quorate cannot generate such keys, so the certificates that it issues use "+
			pki.ECDSAP256, p.KeyAlgorithm)
		p.KeyAlgorithm = pki.ECDSAP256
	}
}

// versions pins the version of a static pod etcd if it is not the default for this Kubernetes version. An old cluster's etcd is
// only recorded, so that it follows an upgrade.
func (m *maker) versions() {
	v, err := artifact.Resolve(m.file.Spec.Kubernetes.Version, nil)
	if err != nil {
		return // reported when the file is validated
	}
	etcd := service.ImageVersion(":" + imageTag(m.first.Seen, "etcd"))
	switch s := &m.file.Spec; {
	case s.Adopted.EtcdUnit:
		s.RecordAdoptedEtcd(slices.MaxFunc(append(lists.Map(m.Members, func(x Member) string { return x.Version }), ""), release.Compare))
	case m.cc.Etcd.External != nil:
	case !release.Recent.In(s.Kubernetes.Version):
		s.RecordAdoptedEtcd(etcd)
	case etcd != "" && (etcd != v.Etcd || release.TooNew(v.Kubernetes)): // a later quorate may have another default
		m.file.Spec.Artifacts.Versions = map[string]string{"etcd": etcd}
	}
}

// runtime names a maintained containerd and runc for new nodes, because the defaults of a minor version never change.
func (m *maker) runtime() {
	for _, name := range []string{"containerd", "runc"} {
		override(&m.file.Spec.Artifacts.Versions, name, release.Recommended(name), "")
	}
}

// container returns the container in a component's manifest, or an empty one.
func (s Seen) container(component string) corev1.Container {
	text, _ := s.Manifest(component)
	var p corev1.Pod
	if yaml.Unmarshal([]byte(text), &p) != nil || len(p.Spec.Containers) == 0 {
		return corev1.Container{}
	}
	return p.Spec.Containers[0]
}

// imageTag returns the tag of the image in a component's manifest.
func imageTag(s Seen, component string) string {
	_, tag := service.SplitImage(s.container(component).Image)
	return tag
}

// override records a value in a map of spec.adopted, unless it is empty or the default.
func override(to *map[string]string, key, found, usual string) {
	if found == "" || found == usual {
		return
	}
	if *to == nil {
		*to = map[string]string{}
	}
	(*to)[key] = found
}

// adopted records the paths, ports and units that differ from kubeadm's.
func (m *maker) adopted() {
	at, s := layout.Kubeadm(), m.first.Seen
	a := &spec.Adopted{From: spec.FromKubeadm}
	m.file.Spec.Adopted = a
	override(&a.Paths, "pki", cmp.Or(m.cc.CertificatesDir, dirOf(s.Flag("kube-apiserver", "client-ca-file"))), at.PKI.Dir)
	if e := m.cc.Etcd.External; e != nil {
		keys := at.With(a.Paths, nil, nil).PKI
		pair := keys.Leaf(pki.APIServerEtcdClient)
		override(&a.Paths, "etcdCA", e.CAFile, keys.EtcdCA.Cert)
		override(&a.Paths, "etcdClient", e.CertFile, pair.Cert)
		override(&a.Paths, "etcdClientKey", e.KeyFile, pair.Key)
		override(&a.Ports, "etcdClient", portOf(strings.Join(e.Endpoints, ",")), at.Etcd.ClientPort)
	}
	m.etcdLayout(s)
	override(&a.Paths, "manifests", s.ManifestDir, at.Kubelet.Manifests)
	override(&a.Ports, "apiServer", m.apiPort(), at.APIServer.Port)
	for _, runtime := range []string{"containerd", "crio", "dockerd"} { // Docker may run containerd in its own unit
		if p, runs := s.Process(runtime); runs && !p.Contained {
			if p.Unit == layout.DockerUnit && m.dockershim(s) { // that is observed on each host, because new nodes get containerd
				break
			}
			override(&a.Units, "containerd", p.Unit, at.Unit(model.Containerd))
			break
		}
	}
}

func dirOf(file string) string {
	if file == "" {
		return ""
	}
	return path.Dir(file)
}

func portOf(urls string) string {
	first, _, _ := strings.Cut(urls, ",")
	first = strings.TrimSuffix(first, "/")
	_, port, _ := net.SplitHostPort(first[strings.LastIndex(first, "/")+1:])
	return port
}

func (m *maker) hosts() {
	s := &m.file.Spec
	for _, x := range m.Machines {
		h := spec.Host{Name: x.Name, Address: x.Address, SSH: x.SSH, Arch: spec.ArchKey(x.Seen.Arch)}
		if x.Internal != x.Address {
			h.InternalAddress = x.Internal
		}
		switch {
		case x.ControlPlane():
			h.Roles = []string{spec.RoleControlPlane}
			if x.Node != nil && !x.Node.Tainted {
				h.Roles = append(h.Roles, spec.RoleWorker)
			}
		case x.Node != nil:
			h.Roles = []string{spec.RoleWorker}
		}
		if x.Member != nil && s.Etcd.Topology == spec.TopologyExternal {
			h.Roles = append(h.Roles, spec.RoleEtcd)
		}
		if len(h.Roles) == 0 {
			m.note(x.Name, "it is neither a node nor an etcd member", "the file does not list it")
			continue
		}
		if h.Address == "" {
			m.warn(x.Name, "the file does not list it", "run adopt again, and name it with --host", "its Node has no IP address")
			continue
		}
		s.Hosts = append(s.Hosts, h)
	}
	rank := func(h spec.Host) int {
		return slices.Index([]string{spec.RoleControlPlane, spec.RoleEtcd, spec.RoleWorker}, h.Roles[0])
	}
	slices.SortStableFunc(s.Hosts, func(a, b spec.Host) int { return cmp.Or(rank(a)-rank(b), strings.Compare(a.Name, b.Name)) })
	s.Adopted.Hosts = lists.Map(s.Hosts, func(h spec.Host) string { return h.Name })
}

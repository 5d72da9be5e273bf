package goal

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/render/addon"
	"quorate.dev/quorate/internal/render/clone"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/util/lists"
)

// Host is the desired state of one host.
type Host struct {
	Node      topology.Node
	Arch      string
	Built     Built // the artifacts for its architecture
	Inputs    component.Inputs
	Services  [model.NumComponents]*service.Service // nil for a component that does not run here
	Methods   [model.NumComponents]Method
	Certs     []pki.Cert
	System    System
	Binaries  map[string]artifact.File // keyed by the path of the symlink on the host
	Images    []string
	Spares    []artifact.File // binaries to stage as replacements for adopted ones
	repointed bool            // quorate maps the endpoint's name to loopback on this adopted host
	Joins     bool            // quorate adds it to the cluster, or adds it to an adopted etcd unit's members
	needs     []Need
	// interimCerts is model.Host.InterimCerts. Adopted certificates are desired as they are, so they keep a previous address.
	interimCerts bool
	// CopiedList is the file that lists the binaries it gets from other hosts; "" if it gets none.
	CopiedList string
	// NoBinaries is the digest of its binaries when Binaries is empty.
	NoBinaries string
	// EtcdAt is the address at which its etcd member is queried; "" for the one that the host reports.
	EtcdAt      string
	unrendered  [model.NumComponents]bool // the components that keep their files
	localServer string                    // the server in the kubeconfigs of its control plane components; "" for loopback
	imageSource string                    // model.Host.ImageSource
	pinned      string                    // why its versions cannot be changed
	Origin      model.Origin              // who set it up; see hostOrigin
}

// Goal is the desired state of the whole cluster.
type Goal struct {
	File      *spec.Cluster
	Artifacts Artifacts
	Layout    layout.Layout // the paths on its hosts
	Hosts     map[model.HostID]*Host
	Base      component.Inputs // the cluster-wide inputs, for anything that is not specific to a host
	Want      model.Cluster
	Recovery  *Recovery // the requested recovery, or nil
	Backup    *Backup   // the backup to restore from, or nil
	// LeftOut are the hosts in the file that are skipped because another host has their pod CIDR, each with the reason. The rest of the
	// plan proceeds.
	LeftOut map[model.HostID]model.Problem
	// Upgraded means that adopted components should have the file's Kubernetes version. EtcdChanges means that an etcd pod has a
	// different version than the file specifies.
	Upgraded, EtcdChanges bool
	// Queried are the hosts of the etcd members that quorate only queries.
	Queried []model.HostID
	// Moves are the address changes that files which quorate does not render must follow. The observation sets them.
	Moves clone.Moves
	// KubeletFields are the fields of spec.kubeletConfiguration that apply to adopted kubelets. The observation sets them.
	KubeletFields []string

	// controlPlanes and members are all control plane nodes and etcd hosts in the file. Base omits those that may return with stale data.
	controlPlanes, members []topology.Node
	// restored and lost are HostTraits.Restored and Lost of all hosts.
	restored bool
	lost     []string
	// moving means that the address of a control plane node is changing.
	moving bool
	// left are the control plane nodes and etcd hosts that are moving, by the addresses that they have left. remaining are those of the
	// addresses that the hosts still have.
	left      map[string]topology.Node
	remaining []string
	// waiting are those that still serve at a previous address, and that adopted files list there.
	waiting []model.HostID
	// caChanged means that the Kubernetes CA has been rotated or extended.
	caChanged bool
	// clusterLayout is set if Layout is that of one host; see On.
	clusterLayout *layout.Layout
}

// Build computes the goal. Hosts that were not observed get default traits, which are corrected once they are observed.
func Build(file *spec.Cluster, arts Artifacts, seen map[model.HostID]HostTraits) (*Goal, error) {
	g := &Goal{File: file, Artifacts: arts, Layout: LayoutOf(file), Hosts: map[model.HostID]*Host{}, Want: model.New(file.Metadata.Name)}
	if err := g.Layout.Validate(); err != nil {
		return nil, fmt.Errorf("paths on the hosts: %w", err)
	}
	nodes, disputed, err := nodesOf(file, seen)
	if err != nil {
		return nil, err
	}
	g.LeftOut, g.Upgraded, g.Want.Batch = disputed, g.upgraded(seen), file.Spec.Batch()
	g.learnRestored(seen)
	g.learnMoves(nodes, seen)
	g.learnCA(seen)
	base, err := g.baseInputs(nodes, seen)
	if err != nil {
		return nil, err
	}
	base.Leaving = leaving(file, nodes, seen)
	if g.Layout.Origins.EtcdUnmanaged() {
		g.Queried = set(g.members).List()
	}
	for _, n := range nodes {
		h, err := g.host(base, n, seen[model.HostID(n.Name)])
		if err != nil {
			return nil, fmt.Errorf("%s: %w", n.Name, err)
		}
		g.EtcdChanges = g.EtcdChanges || g.otherEtcd(h, seen[model.HostID(n.Name)])
		g.Hosts[model.HostID(n.Name)] = h
		g.Want.Put(model.HostID(n.Name), g.want(h, base))
	}
	g.skipKubeletVersions()
	if err := g.wantAddons(base); err != nil {
		return nil, err
	}
	g.Base, g.Want.Published = base, g.published(base)
	g.Want.CAsCreated, g.Want.Origins = model.Is(true), g.Layout.Origins
	if g.Layout.Origins.Adopted() {
		g.wantMarkers()
	}
	if g.Layout.Origins.Kubeadm() {
		g.wantProxyPods()
	}
	if g.Layout.Origins.AdoptedKubeadm() {
		g.wantAdoptedAddons()
	}
	return g, nil
}

// wantAddons sets the digests of the add-ons that quorate renders.
func (g *Goal) wantAddons(base component.Inputs) error {
	digests, err := addon.Digests(base)
	if err != nil {
		return err
	}
	// An add-on that the file disables must be absent. Nothing else is ever removed.
	if _, on := digests[addon.AddonMetricsServer]; !on {
		digests[addon.AddonMetricsServer] = ""
	}
	digests[ClusterAddon] = host.Sum(g.Applied())[:16]
	for name, d := range digests {
		g.Want.Addons[name] = model.NotInstalled()
		if d != "" {
			g.Want.Addons[name] = model.Valid(d)
		}
	}
	return nil
}

// Clone returns a copy that an observation can complete: its own fields and Want can be changed independently. Everything else is shared,
// including Hosts, and must not be changed once Build has returned.
func (g *Goal) Clone() *Goal {
	other := *g
	other.Want = g.Want.Clone()
	return &other
}

// ClusterAddon is the add-on that stores the applied file in the cluster, so that quorate can continue from any machine.
const ClusterAddon = "cluster"

// KubeletAddon is the kubelet configuration that kubeadm stores in an adopted cluster.
const KubeletAddon = "kubelet-config"

// Applied returns the file as it is stored in the cluster, without the settings that are specific to the operator's machine.
func (g *Goal) Applied() []byte { return marshal(spec.Redacted(g.File)) }

func marshal(file *spec.Cluster) []byte {
	text, err := spec.Marshal(file)
	if err != nil {
		panic("cannot serialize a parsed cluster file: " + err.Error())
	}
	return text
}

// Attachments returns the files on this machine that the cluster file names and that a backup includes: the pod network's
// manifest as cni.yaml, and the patches below patches/. Credentials are left out.
func (g *Goal) Attachments() map[string][]byte {
	all := map[string][]byte{}
	if g.Artifacts.Manifest != nil && !g.File.Spec.Network.HasPlugin() {
		all["cni.yaml"] = g.Artifacts.Manifest
	}
	for _, p := range g.Artifacts.Patches {
		all["patches/"+p.Name] = p.Content
	}
	return all
}

func (g *Goal) baseInputs(nodes []topology.Node, seen map[model.HostID]HostTraits) (component.Inputs, error) {
	lost := func(n topology.Node) bool { return seen[model.HostID(n.Name)].MayReturnStale }
	in := component.Inputs{Cluster: g.File.Metadata.Name, Spec: g.File.Spec.Effective(), Layout: g.Layout, CNIManifest: g.Artifacts.Manifest,
		Patches: g.Artifacts.Patches, VRRPPassword: g.Artifacts.VRRPPassword}
	for _, n := range nodes {
		if n.ControlPlane || n.Worker {
			in.Nodes = append(in.Nodes, n)
		}
		if n.ControlPlane {
			g.controlPlanes = append(g.controlPlanes, n)
		}
		if n.Etcd {
			g.members = append(g.members, n)
			in.ElectionTimeout = cmp.Or(in.ElectionTimeout, seen[model.HostID(n.Name)].ElectionTimeout)
		}
		if n.LoadBalancer {
			in.LoadBalancers = append(in.LoadBalancers, n)
		}
	}
	in.Members, in.MembersAt = g.members, membersAt(seen)
	in.APIServers, in.EtcdMembers = slices.DeleteFunc(slices.Clone(g.controlPlanes), lost), slices.DeleteFunc(slices.Clone(g.members), lost)
	if len(in.APIServers) == 0 || len(in.EtcdMembers) == 0 {
		in.APIServers, in.EtcdMembers = g.controlPlanes, g.members
	}
	in.EtcdCluster = etcdCluster(in, seen)
	for name, to := range map[string]*string{"pause": &in.ImagePause, "coredns": &in.ImageCoreDNS, "metrics-server": &in.ImageMetricsServer,
		"etcd": &in.ImageEtcd, "kube-apiserver": &in.ImageAPIServer, "kube-controller-manager": &in.ImageControllerManager,
		"kube-scheduler": &in.ImageScheduler, "kube-proxy": &in.ImageKubeProxy} {
		ref, err := ImageRef(g.File, g.Artifacts.Versions, name)
		if err != nil {
			return in, err
		}
		*to = ref
	}
	return in, nil
}

// Bridged reports whether quorate provides the pod network itself.
func (g *Goal) Bridged() bool { return g.File.Spec.Network.CNI == "bridge" }

// ImageNames returns the references of the images that a node needs.
func (g *Goal) ImageNames(in component.Inputs) []string {
	if !in.Self.ControlPlane && !in.Self.Worker {
		return nil
	}
	out := append([]string{in.ImagePause}, g.Artifacts.PluginImages...)
	if BringsDNS(g.File, g.Artifacts.Versions) {
		out = append(out, in.ImageCoreDNS)
	}
	if g.File.Spec.Addons.MetricsServer {
		out = append(out, in.ImageMetricsServer)
	}
	for v, image := range map[model.Component]string{model.Etcd: in.ImageEtcd, model.APIServer: in.ImageAPIServer,
		model.ControllerManager: in.ImageControllerManager, model.Scheduler: in.ImageScheduler} {
		if in.Pods[v] {
			out = append(out, image)
		}
	}
	slices.Sort(out)
	return out
}

// Paths returns all files that a host's services may have, by component. An observation must inspect these.
func (g *Goal) Paths(id model.HostID) map[model.Component][]string {
	out := map[model.Component][]string{}
	h, ok := g.Hosts[id]
	if !ok {
		return out
	}
	for v := range model.NumComponents {
		s := h.Services[v]
		if s == nil {
			continue
		}
		out[v] = lists.Map(s.Rendered(), func(f host.File) string { return f.Path })
		if v == model.PodNetwork {
			out[v] = lists.Add(out[v], g.Layout.PodNetwork.Tunnels) // the same observation determines whether it is needed
		}
		for _, c := range s.Copies {
			out[v] = append(out[v], c.From, c.To)
		}
	}
	return out
}

// IDs returns the names of the goal's hosts, sorted.
func (g *Goal) IDs() []model.HostID { return slices.Sorted(maps.Keys(g.Hosts)) }

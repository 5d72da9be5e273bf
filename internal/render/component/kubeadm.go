package component

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/render/kubeadm"
	"quorate.dev/quorate/internal/util/lists"
)

// MadeByKubeadm lists the components whose manifests kubeadm generates.
var MadeByKubeadm = []model.Component{model.Etcd, model.APIServer, model.ControllerManager, model.Scheduler}

// kubeadmExtra returns the flags that quorate adds to kubeadm's defaults, which are the same on all control plane nodes. They go into the
// kubeadm configuration, so that a manual kubeadm join gets them too.
func (c Inputs) kubeadmExtra(v model.Component) map[string]string {
	flags, at := c.kubeadmUsual(v), c.Layout.Etcd
	// On IPv6 hosts, kubeadm would make etcd listen on ::1, but quorate queries it on 127.0.0.1.
	switch ranges := spec.Ranges(c.Spec.Network.ServiceCIDR); {
	case len(ranges) == 0 || ranges[0].Addr().Is4() || at.Local == layout.Loopback6:
	case v == model.Etcd:
		flags["listen-client-urls"], flags["listen-metrics-urls"] = at.ClientURL("::"), local(at.MetricsPort, "")
	case v == model.APIServer && !c.externalEtcd():
		flags["etcd-servers"] = at.ClientURL(layout.Loopback)
	}
	return flags
}

func (c Inputs) kubeadmUsual(v model.Component) map[string]string {
	at := c.Layout
	switch v {
	case model.Etcd:
		return map[string]string{"initial-cluster-token": c.Cluster}
	case model.APIServer:
		return map[string]string{
			"audit-log-maxage": "30", "audit-log-maxbackup": "10", "audit-log-maxsize": "100", "audit-log-mode": "batch",
			"audit-log-path": at.APIServer.AuditLog, "audit-log-truncate-enabled": "true", "audit-policy-file": at.APIServer.AuditPolicy,
			"encryption-provider-config":                  at.PKI.Encryption,
			"encryption-provider-config-automatic-reload": "true",
			// See apiServerFlags.
			"goaway-chance": "0.001", "shutdown-delay-duration": "3s", "shutdown-watch-termination-grace-period": "5s",
			"service-node-port-range": c.Spec.Network.NodePortRange,
		}
	case model.ControllerManager:
		flags := map[string]string{"cluster-signing-duration": signingDuration(c)}
		if c.bridged() { // quorate allocates the pod CIDRs
			flags["allocate-node-cidrs"] = "false"
		}
		if !c.bridged() || c.Spec.Network.NodeCIDRMaskSizeIPv6 != 0 { // kubeadm always validates them against the ranges
			maskSizes(flags, c.Spec.Network)
		}
		if dir, set := c.Spec.KubeletConfiguration["volumePluginDir"].(string); set && c.before(noFlexVolume) {
			flags["flex-volume-plugin-dir"] = dir
		}
		return flags
	case model.Scheduler:
		if c.schedulerConfigured() {
			return map[string]string{"config": at.Scheduler.Config}
		}
	}
	return nil
}

// schedulerConfigured reports whether the cluster file has a scheduler configuration.
func (c Inputs) schedulerConfigured() bool { return len(c.Spec.KubeSchedulerConfiguration) > 0 }

func kubeadmCluster(in Inputs) kubeadm.ClusterConfiguration {
	at, file := in.Layout, in.Spec
	args := func(v model.Component) []kubeadm.Arg { return kubeadm.Args(in.kubeadmExtra(v), in.extra(v.String())) }
	logs := path.Dir(at.APIServer.AuditLog)
	sans := []string{"localhost", layout.Loopback}
	if file.ControlPlaneEndpoint != "" {
		sans = append(sans, hostPart(file.ControlPlaneEndpoint))
	}
	for _, n := range topology.ByName(in.APIServers) {
		sans = append(sans, n.Name, n.Address)
	}
	return kubeadm.Cluster(kubeadm.ClusterConfiguration{
		ClusterName:                 in.Cluster,
		KubernetesVersion:           file.Kubernetes.Version,
		ControlPlaneEndpoint:        file.ControlPlaneEndpoint,
		ImageRepository:             file.ImageRepository,
		CertificatesDir:             at.PKI.Dir,
		EncryptionAlgorithm:         file.PKI.KeyAlgorithm,
		CertificateValidityPeriod:   hours(file.PKI.CertificateDays),
		CACertificateValidityPeriod: hours(file.PKI.CADays),
		Networking: kubeadm.Networking{PodSubnet: file.Network.PodCIDR, ServiceSubnet: file.Network.ServiceCIDR,
			DNSDomain: file.Network.DNSDomain},
		Etcd: kubeadmEtcd(in, args(model.Etcd)),
		APIServer: kubeadm.APIServer{CertSANs: append(sans, file.SANs()...), Component: kubeadm.Component{ExtraArgs: args(model.APIServer),
			ExtraEnvs: in.kubeadmEnvs(model.APIServer),
			ExtraVolumes: append([]kubeadm.HostPathMount{
				{Name: "audit-policy", HostPath: at.APIServer.AuditPolicy, MountPath: at.APIServer.AuditPolicy, ReadOnly: true,
					PathType: corev1.HostPathFile},
				{Name: "audit-log", HostPath: logs, MountPath: logs, PathType: corev1.HostPathDirectoryOrCreate},
			}, in.kubeadmVolumes(model.APIServer)...)}},
		ControllerManager: kubeadm.Component{ExtraArgs: args(model.ControllerManager), ExtraEnvs: in.kubeadmEnvs(model.ControllerManager),
			ExtraVolumes: in.kubeadmVolumes(model.ControllerManager)},
		Scheduler: kubeadm.Component{ExtraArgs: args(model.Scheduler), ExtraEnvs: in.kubeadmEnvs(model.Scheduler),
			ExtraVolumes: in.kubeadmVolumes(model.Scheduler)},
		DNS: kubeadm.ImageMeta{ImageTag: tagOf(in.ImageCoreDNS)},
	})
}

// kubeadmEtcd returns the etcd section of the ClusterConfiguration. With external etcd, kubeadm runs no member.
func kubeadmEtcd(in Inputs, args []kubeadm.Arg) kubeadm.Etcd {
	at := in.Layout
	if !in.externalEtcd() {
		return kubeadm.Etcd{Local: &kubeadm.LocalEtcd{ImageMeta: kubeadm.ImageMeta{ImageTag: tagOf(in.ImageEtcd)}, DataDir: at.Etcd.Data,
			ExtraArgs: args, ExtraEnvs: in.kubeadmEnvs(model.Etcd)}}
	}
	client := at.PKI.Leaf(pki.APIServerEtcdClient)
	return kubeadm.Etcd{External: &kubeadm.ExternalEtcd{Endpoints: etcdEndpoints(in), CAFile: at.PKI.EtcdCA.Cert, CertFile: client.Cert,
		KeyFile: client.Key}}
}

// externalEtcd reports whether etcd runs on dedicated hosts.
func (c Inputs) externalEtcd() bool { return c.Spec.Etcd.Topology == spec.TopologyExternal }

// etcdEndpoints returns the members' client URLs, in the same order on all hosts.
func etcdEndpoints(in Inputs) []string {
	return lists.Map(topology.ByName(in.EtcdMembers), func(n topology.Node) string { return in.Layout.Etcd.ClientURL(n.Address) })
}

func hours(days int) string { return fmt.Sprintf("%dh0m0s", days*24) }

func hostPart(endpoint string) string {
	return strings.Trim(endpoint[:strings.LastIndex(endpoint, ":")], "[]")
}

func tagOf(image string) string {
	_, tag := service.SplitImage(image)
	return tag
}

// KubeadmShared returns the documents that kubeadm stores in the cluster: its own configuration and those of the kubelet and kube-proxy,
// without host-specific settings.
func KubeadmShared(in Inputs) ([]byte, error) {
	in.Self, in.CgroupV1, in.ResolvConf = topology.Node{}, false, ""
	in.Patches = nil // they are applied on each host
	return withNodeDocuments(in, kubeadmCluster(in))
}

// withNodeDocuments returns a kubeadm configuration file with docs, followed by the kubelet and kube-proxy configurations.
func withNodeDocuments(in Inputs, docs ...any) ([]byte, error) {
	kubelet, err := kubeletDocument(in)
	if err != nil {
		return nil, err
	}
	proxy, err := proxyDocument(in)
	if err != nil {
		return nil, err
	}
	return kubeadm.Write(append(docs, kubelet, proxy)...)
}

// KubeadmProxy returns everything that determines kubeadm's kube-proxy add-on: its configuration, its image and the endpoint.
func KubeadmProxy(in Inputs) ([]byte, error) {
	in.Self = topology.Node{}
	text, err := proxyDocument(in)
	return fmt.Appendf(text, "# %s through %s\n", in.ImageKubeProxy, in.Endpoint()), err
}

// KubeadmConfig returns the configuration file for running a kubeadm phase on in.Self. state and members are the initial cluster state
// and members for an etcd without data. own is the ClusterConfiguration of an adopted cluster, or nil. With patches, their directory
// must exist on the host.
func KubeadmConfig(in Inputs, own []byte, state etcd.State, members []topology.Node) ([]byte, error) {
	initial := etcd.InitialCluster(in.Layout.Etcd, members)
	if own != nil {
		return adoptedKubeadmConfig(in, own, state, initial)
	}
	cluster := kubeadmCluster(in)
	if len(members) > 0 {
		cluster.Etcd.Local.ExtraArgs = kubeadm.Args(in.kubeadmExtra(model.Etcd), in.extra(model.Etcd.String()),
			map[string]string{"initial-cluster": initial, "initial-cluster-state": string(state)})
	}
	init, err := kubeadmInit(in)
	if err != nil {
		return nil, err
	}
	return withNodeDocuments(in, init, cluster)
}

// adoptedKubeadmConfig is KubeadmConfig for an adopted cluster.
func adoptedKubeadmConfig(in Inputs, own []byte, state etcd.State, initial string) ([]byte, error) {
	doc, err := kubeadm.Parse(own)
	if err != nil {
		return nil, err
	}
	doc.SetVersions(in.Spec.Kubernetes.Version, tagOf(in.ImageEtcd)) // the versions whose images the host has
	if in.Layout.Origins.Cloned(model.Etcd) {
		doc.SetEtcdEndpoints(etcdEndpoints(in))
	}
	for _, v := range MadeByKubeadm { // in a restore, the stored configuration may not have them yet
		flags := in.extra(v.String())
		for _, name := range slices.Sorted(maps.Keys(flags)) {
			if err := doc.SetFlag(v.String(), name, service.Each(flags[name])...); err != nil {
				return nil, err
			}
		}
	}
	if initial != "" {
		err := errors.Join(doc.SetFlag(model.Etcd.String(), "initial-cluster", initial),
			doc.SetFlag(model.Etcd.String(), "initial-cluster-state", string(state)))
		if err != nil {
			return nil, err
		}
	}
	text, err := doc.Text()
	if err != nil {
		return nil, err
	}
	init, err := kubeadmInit(in)
	if err != nil {
		return nil, err
	}
	return kubeadm.Write(init.For(in.Spec.Kubernetes.Version), text)
}

// kubeadmInit returns the host-specific part of the configuration.
func kubeadmInit(in Inputs) (kubeadm.InitConfiguration, error) {
	port, err := strconv.ParseInt(in.Layout.APIServer.Port, 10, 32)
	if err != nil {
		return kubeadm.InitConfiguration{}, fmt.Errorf("port of the API server: %w", err)
	}
	taints := append([]corev1.Taint{}, in.taints()...)
	var patches *kubeadm.Patches
	if len(in.Patches) > 0 {
		patches = &kubeadm.Patches{Directory: in.Layout.Kubelet.Patches}
	}
	return kubeadm.Init(kubeadm.InitConfiguration{
		Patches: patches,
		// The bootstrap-token phase needs a token. This one is never printed or used.
		BootstrapTokens:  []kubeadm.BootstrapToken{{TTL: "1m0s", Description: "made by kubeadm for quorate, used by nobody"}},
		LocalAPIEndpoint: kubeadm.APIEndpoint{AdvertiseAddress: in.Self.Address, BindPort: int32(port)},
		NodeRegistration: kubeadm.NodeRegistration{Name: in.Self.Name, CRISocket: "unix://" + in.Layout.Containerd.Socket, Taints: taints},
	}), nil
}

// taints returns the taints with which Self registers.
func (c Inputs) taints() []corev1.Taint {
	if !c.Self.ControlPlane || c.Self.Worker {
		return nil
	}
	return kubeapi.ControlPlaneTaints(c.Spec.Kubernetes.Version)
}

// noFlexVolume is the first version whose kubeadm does not mount the directory of FlexVolume drivers into the controller manager.
const noFlexVolume = "v1.36"

// MountsVolumePlugins reports whether the host's controller manager needs that directory to start.
func (c Inputs) MountsVolumePlugins() bool {
	return c.Pods[model.ControllerManager] && c.before(noFlexVolume)
}

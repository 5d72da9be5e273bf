package feature

import "quorate.dev/quorate/internal/model"

// Operations on a cluster.
const (
	Reset            Feature = "`reset`"
	Recover          Feature = "recovering or restoring etcd"
	JoinControlPlane Feature = "`token create --control-plane`"
	AddMember        Feature = "adding a member" // takes the host
	StartMember      Feature = "starting a member"
	RemoveMember     Feature = "removing a member"
	MoveMember       Feature = "changing a member's address"
	SwapMembers      Feature = "swapping the addresses of etcd members"
)

// Operations on one host, for HostRefusal.
const (
	ChangeRole       Feature = "demoting it, except [to a worker](adopted-clusters.md#keep-a-control-plane-node-as-a-worker)"
	SwitchToExternal Feature = "switching its kubelet from quorate's load balancer to an external one"
	ResetHost        Feature = "resetting it"             // takes the host
	SnapshotOnHost   Feature = "storing a snapshot on it" // takes the host
)

// Settings in the cluster file.
const (
	BridgeNetwork   Feature = "`network.cni: bridge`"
	NetworkPlugin   Feature = "`network.cni: flannel` or `calico`"        // takes the plugin
	ManagedBalancer Feature = "`loadBalancer.kind: builtin` or `haproxy`" // takes the kind
	LocalBalancer   Feature = "`loadBalancer.kind: local`"
	NoEncryption    Feature = "`encryption.provider: none`"
	Emulation       Feature = "`upgrade.emulate`"
	Hardening       Feature = "any `security` other than `privileged`" // takes the value
	Patches         Feature = "`patchesFolder`"
	ImagePulls      Feature = "`imagePulls`"
	EtcdOnlyMember  Feature = "an etcd-only member in a stacked topology"
	ScheduledBackup Feature = "`keep.backup`, `keep.history` and `keep.snapshots.s3`"
	Components      Feature = "`components`"
	EtcdSettings    Feature = "`components.etcd`"
	ProxySettings   Feature = "`components.kube-proxy`"
	EnvsAndVolumes  Feature = "`extraEnvs` and `extraVolumes`"
	Volumes         Feature = "`extraVolumes`"
	EtcdVolumes     Feature = "`extraVolumes` for etcd"
	KubeletVolumes  Feature = "`extraVolumes` for the kubelet"
	OIDCCAFile      Feature = "the flag `oidc-ca-file`"
	OIDCAlgorithms  Feature = "the flag `oidc-signing-algs`"
)

// RecoverManually is the advice for an etcd that quorate cannot recover.
const RecoverManually = "use etcdutl on its hosts, as described at https://etcd.io/docs/v3.6/op-guide/recovery/"

const (
	noLocalBalancer = "kind local is for clusters adopted from kubeadm"
	noEtcdSettings  = "quorate does not set the flags of an adopted etcd that runs outside kubeadm"
)

// Table lists what each kind of cluster refuses. After a change, run go test ./internal -run TestPages -update.
var Table = []Kind{
	{"systemd flavour, including hand-written units", systemd, map[Feature]model.Problem{
		JoinControlPlane: {What: "control plane nodes cannot join a cluster of flavour systemd manually",
			Fix: "add the host to the file and apply"},
		Patches: {What: "only kubeadm's manifests are patched"},
		Volumes: {What: "a systemd unit already has access to the host's files"},
	}},
	{"kubeadm flavour, created or adopted", model.Origins.Kubeadm, map[Feature]model.Problem{
		Hardening:      {What: "%s is not supported yet with flavour kubeadm"},
		ProxySettings:  {What: "kubeadm does not pass flags, environment variables or volumes to kube-proxy"},
		EtcdVolumes:    {What: "kubeadm does not support extra volumes for etcd"},
		KubeletVolumes: {What: "the kubelet already has access to the host's files"},
	}},
	{"Created by quorate", created, map[Feature]model.Problem{
		LocalBalancer: {What: noLocalBalancer},
		NoEncryption:  {What: "only an adopted cluster can run without encryption"},
	}},
	{"Created with the systemd flavour", createdSystemd, map[Feature]model.Problem{
		OIDCCAFile: {What: "the systemd flavour configures OIDC in an AuthenticationConfiguration, which cannot refer to a CA file"},
		OIDCAlgorithms: {What: "the systemd flavour configures OIDC in an AuthenticationConfiguration, with which " +
			"kube-apiserver accepts all asymmetric signing algorithms"},
	}},
	{"Any adopted cluster", model.Origins.Adopted, map[Feature]model.Problem{
		SwapMembers:    {What: "the members of an adopted cluster cannot take each other's addresses"},
		BridgeNetwork:  {What: "the pod network of an adopted cluster cannot be changed"},
		NetworkPlugin:  {What: "%s can only be installed on IPv4 clusters that quorate created"},
		Emulation:      {What: "quorate does not support version emulation for adopted clusters"},
		ImagePulls:     {What: "the nodes of an adopted cluster keep their image pull settings, and new nodes copy them"},
		EtcdOnlyMember: {What: "an adopted cluster cannot have an etcd-only member yet"},
	}},
	{"Adopted from kubeadm", model.Origins.AdoptedKubeadm, map[Feature]model.Problem{
		EnvsAndVolumes: {What: "environment and volumes of an adopted component cannot be changed here"},
	}},
	{"Adopted from kubeadm, with etcd as a systemd unit", etcdBesidePods, map[Feature]model.Problem{
		EtcdSettings: {What: noEtcdSettings},
	}},
	{"Adopted, with hand-written units", adoptedUnits, map[Feature]model.Problem{
		Reset: {What: "reset is not supported for clusters with hand-written units",
			Fix: "run systemctl disable --now for the units on each host, or remove hosts from the file"},
		ManagedBalancer: {What: "a cluster with hand-written units cannot use the kind %s yet"},
		LocalBalancer:   {What: noLocalBalancer},
		Components:      {What: "flags of hand-written units cannot be changed here yet"},
	}},
	{"Adopted, with an unmanaged etcd", model.Origins.EtcdUnmanaged, map[Feature]model.Problem{
		Recover: {What: "quorate cannot recover or restore an unmanaged etcd",
			Fix: RecoverManually + ". If hosts are lost, rebuild them first: " +
				"the archive from `etcd snapshot save --with-keys` has the keys, and one control plane node's configuration files"},
		AddMember: {What: "%s would become a member of an unmanaged etcd cluster",
			Fix: "add it the same way as the other members, and to etcd.external.endpoints in the kubeadm configuration, then run " +
				"adopt again"},
		StartMember: {What: "its etcd does not respond and is not managed by quorate: start it on that host, then apply again"},
		RemoveMember: {What: "its etcd is not managed by quorate, so quorate does not change the membership",
			Fix: "if the host is leaving, take it out of --etcd-servers on the API servers and etcd.external.endpoints in the " +
				"kubeadm configuration, then run etcdctl member remove; if it is staying, run quorate adopt again to add it to the file"},
		MoveMember:      {What: "quorate does not manage its etcd member, and so cannot move it"},
		EtcdSettings:    {What: noEtcdSettings},
		ScheduledBackup: {What: "etcd is not managed by quorate, so the maintenance timer takes no snapshots of it"},
	}},
	{"An adopted host", model.Origins.Adopted, map[Feature]model.Problem{
		ChangeRole: {What: "it was set up outside quorate, so it can be demoted only to a worker, and only if it has a kubelet and " +
			"reaches the endpoint without its own API server: remove it from the file and apply, then reinstall it (or, in a kubeadm " +
			"cluster, join it in its new role), and add it to the file again"},
		SwitchToExternal: {What: "it was set up outside quorate and its kubelet uses a quorate load balancer: switching it to " +
			"an external load balancer is not supported",
			Fix: "restore loadBalancer.kind"},
	}},
	{"A host that runs only an unmanaged etcd", model.Origins.EtcdUnmanaged, map[Feature]model.Problem{
		ResetHost: {What: "%s only runs the cluster's etcd, which quorate does not manage",
			Fix: "remove it with whatever manages it"},
		SnapshotOnHost: {What: "etcd on %s is unmanaged, and quorate does not log in to that host"},
	}},
}

func systemd(of model.Origins) bool        { return !of.Kubeadm() }
func created(of model.Origins) bool        { return !of.Adopted() }
func createdSystemd(of model.Origins) bool { return created(of) && systemd(of) }
func adoptedUnits(of model.Origins) bool   { return of.Cloned(model.Kubelet) }
func etcdBesidePods(of model.Origins) bool { return of.Kubeadm() && of.Cloned(model.Etcd) }

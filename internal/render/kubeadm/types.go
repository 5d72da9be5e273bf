package kubeadm

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// APIVersion is the API version of the types in this package.
const APIVersion = "kubeadm.k8s.io/v1beta4"

// InitConfiguration holds the settings that are specific to one control plane node.
type InitConfiguration struct {
	metav1.TypeMeta  `json:",inline"`
	BootstrapTokens  []BootstrapToken `json:"bootstrapTokens,omitempty"`
	LocalAPIEndpoint APIEndpoint      `json:"localAPIEndpoint"`
	NodeRegistration NodeRegistration `json:"nodeRegistration"`
	Patches          *Patches         `json:"patches,omitempty"`
}

// Patches names a directory on the host with patch files, which follow kubeadm's naming rules.
type Patches struct {
	Directory string `json:"directory"`
}

// BootstrapToken describes a token for joining nodes. kubeadm generates its value.
type BootstrapToken struct {
	TTL         string `json:"ttl"`
	Description string `json:"description,omitempty"`
}

// APIEndpoint is where an API server listens.
type APIEndpoint struct {
	AdvertiseAddress string `json:"advertiseAddress"`
	BindPort         int32  `json:"bindPort"`
}

// NodeRegistration describes how a node registers. If Taints is not nil, it replaces kubeadm's default taints.
type NodeRegistration struct {
	Name                  string         `json:"name"`
	CRISocket             string         `json:"criSocket"`
	Taints                []corev1.Taint `json:"taints"`
	KubeletExtraArgs      []Arg          `json:"kubeletExtraArgs,omitempty"`
	IgnorePreflightErrors []string       `json:"ignorePreflightErrors,omitempty"`
}

// ClusterConfiguration holds the settings that all control plane nodes share. kubeadm stores it in the ConfigMap
// kube-system/kubeadm-config.
type ClusterConfiguration struct {
	metav1.TypeMeta             `json:",inline"`
	ClusterName                 string     `json:"clusterName"`
	KubernetesVersion           string     `json:"kubernetesVersion"`
	ControlPlaneEndpoint        string     `json:"controlPlaneEndpoint,omitempty"`
	ImageRepository             string     `json:"imageRepository,omitempty"`
	CertificatesDir             string     `json:"certificatesDir"`
	EncryptionAlgorithm         string     `json:"encryptionAlgorithm"`
	CertificateValidityPeriod   string     `json:"certificateValidityPeriod"`
	CACertificateValidityPeriod string     `json:"caCertificateValidityPeriod"`
	Networking                  Networking `json:"networking"`
	Etcd                        Etcd       `json:"etcd"`
	APIServer                   APIServer  `json:"apiServer"`
	ControllerManager           Component  `json:"controllerManager"`
	Scheduler                   Component  `json:"scheduler"`
	DNS                         ImageMeta  `json:"dns"`
}

// Networking holds the cluster's CIDRs and DNS domain.
type Networking struct {
	PodSubnet     string `json:"podSubnet"`
	ServiceSubnet string `json:"serviceSubnet"`
	DNSDomain     string `json:"dnsDomain"`
}

// Etcd selects stacked (Local) or external etcd.
type Etcd struct {
	Local    *LocalEtcd    `json:"local,omitempty"`
	External *ExternalEtcd `json:"external,omitempty"`
}

// ExternalEtcd lists etcd members that kubeadm does not run, and the API server's credentials for them.
type ExternalEtcd struct {
	Endpoints []string `json:"endpoints"`
	CAFile    string   `json:"caFile"`
	CertFile  string   `json:"certFile"`
	KeyFile   string   `json:"keyFile"`
}

// LocalEtcd configures the etcd member of a control plane node.
type LocalEtcd struct {
	ImageMeta `json:",inline"`
	DataDir   string `json:"dataDir"`
	ExtraArgs []Arg  `json:"extraArgs,omitempty"`
	ExtraEnvs []Env  `json:"extraEnvs,omitempty"`
}

// ImageMeta overrides the repository and tag of an image. An empty field selects kubeadm's default.
type ImageMeta struct {
	ImageRepository string `json:"imageRepository,omitempty"`
	ImageTag        string `json:"imageTag,omitempty"`
}

// APIServer configures kube-apiserver on all control plane nodes.
type APIServer struct {
	Component `json:",inline"`
	CertSANs  []string `json:"certSANs,omitempty"`
}

// Component holds additions to kubeadm's defaults for a control plane component.
type Component struct {
	ExtraArgs    []Arg           `json:"extraArgs,omitempty"`
	ExtraVolumes []HostPathMount `json:"extraVolumes,omitempty"`
	ExtraEnvs    []Env           `json:"extraEnvs,omitempty"`
}

// Env is an environment variable.
type Env struct {
	Name  string `json:"name"`
	Value string `json:"value,omitempty"`
}

// Arg is a flag without dashes, and its value.
type Arg struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

// HostPathMount mounts a path of the host into a component's pod.
type HostPathMount struct {
	Name      string              `json:"name"`
	HostPath  string              `json:"hostPath"`
	MountPath string              `json:"mountPath"`
	ReadOnly  bool                `json:"readOnly,omitempty"`
	PathType  corev1.HostPathType `json:"pathType,omitempty"`
}

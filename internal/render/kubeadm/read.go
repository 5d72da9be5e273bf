package kubeadm

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/util/lists"
)

// Stored is what a cluster's own ClusterConfiguration says, of API version v1beta3
// or v1beta4, as far as quorate looks at it. Other fields are not lost: nothing is
// written from it.
type Stored struct {
	APIVersion           string `json:"apiVersion"`
	ClusterName          string `json:"clusterName"`
	KubernetesVersion    string `json:"kubernetesVersion"`
	ControlPlaneEndpoint string `json:"controlPlaneEndpoint"`
	CertificatesDir      string `json:"certificatesDir"`
	ImageRepository      string `json:"imageRepository"`
	EncryptionAlgorithm  string `json:"encryptionAlgorithm"`
	Networking           struct {
		PodSubnet     string `json:"podSubnet"`
		ServiceSubnet string `json:"serviceSubnet"`
		DNSDomain     string `json:"dnsDomain"`
	} `json:"networking"`
	DNS struct {
		ImageMeta
		Disabled bool `json:"disabled"` // kubeadm does not manage CoreDNS
	} `json:"dns"`
	Etcd struct {
		Local *struct {
			StoredComponent
			ImageRepository string   `json:"imageRepository"`
			ImageTag        string   `json:"imageTag"`
			DataDir         string   `json:"dataDir"`
			ServerCertSANs  []string `json:"serverCertSANs"`
			PeerCertSANs    []string `json:"peerCertSANs"`
		} `json:"local"`
		External *ExternalEtcd `json:"external"`
	} `json:"etcd"`
	APIServer struct {
		StoredComponent
		CertSANs []string `json:"certSANs"`
	} `json:"apiServer"`
	ControllerManager StoredComponent `json:"controllerManager"`
	Scheduler         StoredComponent `json:"scheduler"`
	FeatureGates      map[string]bool `json:"featureGates"`
}

// StoredComponent is what a person has set for a part of the control plane.
type StoredComponent struct {
	ExtraArgs    StoredArgs      `json:"extraArgs"`
	ExtraVolumes []HostPathMount `json:"extraVolumes"`
}

// StoredArgs are flags: a map in v1beta3, a list in v1beta4.
type StoredArgs []Arg

// UnmarshalJSON takes both forms.
func (a *StoredArgs) UnmarshalJSON(text []byte) error {
	var list []Arg
	if err := json.Unmarshal(text, &list); err == nil {
		*a = list
		return nil
	}
	var byName map[string]string
	if err := json.Unmarshal(text, &byName); err != nil {
		return fmt.Errorf("extraArgs are neither a list nor a map: %w", err)
	}
	*a = nil
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		*a = append(*a, Arg{name, byName[name]})
	}
	return nil
}

// Component is what is set for one, by the name of its program.
func (f Stored) Component(name string) StoredComponent {
	if name == "etcd" && f.Etcd.Local != nil {
		return f.Etcd.Local.StoredComponent
	}
	return map[string]StoredComponent{"kube-apiserver": f.APIServer.StoredComponent, "kube-controller-manager": f.ControllerManager,
		"kube-scheduler": f.Scheduler}[name]
}

// Flag is what a component's flag is set to, once for each time that it is given.
func (f Stored) Flag(component, name string) (values []string) {
	for _, a := range f.Component(component).ExtraArgs {
		if a.Name == name {
			values = append(values, a.Value)
		}
	}
	return values
}

// Read reads a ClusterConfiguration. A field that it does not know is no error: a
// newer kubeadm may have more.
func Read(text []byte) (f Stored, err error) {
	if err := yaml.Unmarshal(text, &f); err != nil {
		return Stored{}, fmt.Errorf("read kubeadm's ClusterConfiguration: %w", err)
	}
	if f.KubernetesVersion == "" {
		return Stored{}, fmt.Errorf("kubeadm's ClusterConfiguration has no kubernetesVersion (apiVersion %q)", f.APIVersion)
	}
	return f, nil
}

// OwnVolumes are the volumes in kubeadm's manifests (cmd/kubeadm/app/phases/controlplane:
// volumes.go; phases/etcd: local.go).
var OwnVolumes = []string{"ca-certs", "etc-ca-certificates", "etc-pki", "etc-pki-ca-trust", "etc-pki-tls-certs",
	"usr-local-share-ca-certificates",
	"usr-share-ca-certificates", "k8s-certs", "kubeconfig", "flexvolume-dir", "etcd-certs", "etcd-data"}

// Volumes are the paths of the host that a person has added to the control plane:
// those whose content must be brought to a new one, and those that must only be there.
func (f Stored) Volumes(more ...HostPathMount) (bring, have []string) {
	for _, of := range [][]HostPathMount{f.APIServer.ExtraVolumes, f.ControllerManager.ExtraVolumes, f.Scheduler.ExtraVolumes, more} {
		for _, v := range of {
			switch kind := string(v.PathType); {
			case v.ReadOnly || kind == "File":
				bring = append(bring, v.HostPath)
			case !strings.HasSuffix(kind, "OrCreate"):
				have = append(have, v.HostPath)
			}
		}
	}
	return lists.Set(bring), lists.Set(have)
}

// byKubeadm are the beginnings of what kubeadm itself makes or brings in its folder of
// certificates.
var byKubeadm = []string{"ca.", "sa.", "apiserver", "front-proxy-", "etcd/"}

// InCertificatesDir are files that flags name and that a person has put beside the
// certificates, which the pods see without a volume of their own.
func (f Stored) InCertificatesDir() (out []string) {
	for _, of := range []StoredComponent{f.APIServer.StoredComponent, f.ControllerManager} {
		for _, a := range of.ExtraArgs {
			name, in := strings.CutPrefix(a.Value, strings.TrimSuffix(f.CertificatesDir, "/")+"/")
			if in && f.CertificatesDir != "" && !slices.ContainsFunc(byKubeadm, func(p string) bool { return strings.HasPrefix(name, p) }) {
				out = append(out, a.Value)
			}
		}
	}
	return lists.Set(out)
}

package kubeadm

import (
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/util/lists"
)

// Stored holds the fields that quorate reads from a cluster's ClusterConfiguration, of API version v1beta1 to v1beta4. It is never
// written back, so other fields are not lost.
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

// StoredComponent holds the user's settings for one control plane component.
type StoredComponent struct {
	ExtraArgs    StoredArgs      `json:"extraArgs"`
	ExtraVolumes []HostPathMount `json:"extraVolumes"`
}

// StoredArgs holds extraArgs, which are a map up to v1beta3 and a list in v1beta4.
type StoredArgs []Arg

// UnmarshalJSON accepts both a map and a list.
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

// Component returns the settings of the component with the given binary name.
func (f Stored) Component(name string) StoredComponent {
	if name == "etcd" && f.Etcd.Local != nil {
		return f.Etcd.Local.StoredComponent
	}
	return map[string]StoredComponent{"kube-apiserver": f.APIServer.StoredComponent, "kube-controller-manager": f.ControllerManager,
		"kube-scheduler": f.Scheduler}[name]
}

// Flag returns the values of a component's flag, one for each occurrence.
func (f Stored) Flag(component, name string) (values []string) {
	for _, a := range f.Component(component).ExtraArgs {
		if a.Name == name {
			values = append(values, a.Value)
		}
	}
	return values
}

// Read parses a ClusterConfiguration. It ignores unknown fields, which a newer kubeadm may add.
func Read(text []byte) (f Stored, err error) {
	if err := yaml.Unmarshal(text, &f); err != nil {
		return Stored{}, fmt.Errorf("read kubeadm's ClusterConfiguration: %w", err)
	}
	if f.KubernetesVersion == "" {
		return Stored{}, fmt.Errorf("kubeadm's ClusterConfiguration has no kubernetesVersion (apiVersion %q)", f.APIVersion)
	}
	return f, nil
}

// OwnVolumes lists the volumes that kubeadm itself puts in manifests (cmd/kubeadm/app/phases: controlplane/volumes.go and etcd/local.go).
var OwnVolumes = []string{"ca-certs", "etc-ca-certificates", "etc-pki", "etc-pki-ca-trust", "etc-pki-tls-certs",
	"usr-local-share-ca-certificates",
	"usr-share-ca-certificates", "k8s-certs", "kubeconfig", "flexvolume-dir", "etcd-certs", "etcd-data"}

// Volumes returns the host paths of the extra volumes, and of those in more. The content of those in bring must be copied to a new
// control plane node; those in have need only exist.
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

// AuditLogVolume returns the host path of the volume that the API server writes its audit log to, if the runtime creates that directory.
func (f Stored) AuditLogVolume() string {
	log := f.Flag("kube-apiserver", "audit-log-path")
	v, _ := lists.Find(f.APIServer.ExtraVolumes, func(v HostPathMount) bool {
		return v.PathType == "" && len(log) > 0 && path.Dir(log[0]) == path.Clean(v.MountPath)
	})
	return v.HostPath
}

// byKubeadm lists the prefixes of the files that kubeadm itself creates or copies in its certificates directory.
var byKubeadm = []string{"ca.", "sa.", "apiserver", "front-proxy-", "etcd/"}

// InCertificatesDir returns the files that flags refer to and that the user has put in the certificates directory, where the pods see
// them without an extra volume.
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

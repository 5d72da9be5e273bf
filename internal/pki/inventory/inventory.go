package inventory

import (
	"errors"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/lists"
)

// Inventory is what the services of one host use.
type Inventory struct {
	Components [model.NumComponents]Service
	// Others are the remaining services that have a certificate from one of the cluster's CAs, or the address of its etcd.
	Others []Service
	// UsedElsewhere are the secret files of all services but the Core components, whether or not they are among Others.
	UsedElsewhere []string
	// Hosts is the host's /etc/hosts.
	Hosts string
	// Incomplete means that the search has failed or reached a limit.
	Incomplete bool
}

// CNI is the name of the Service that stands for the configuration of the network plugin.
const CNI = "CNI"

// podPrefix and the name of a manifest make the name of the Service for a static pod.
const podPrefix = "pod "

// Service is a unit or static pod, and what it uses.
type Service struct {
	Name        string
	Files       []File // each comes after one that refers to it
	Credentials []Credential

	servers []string
}

func (s Service) String() string {
	if s.Name == CNI {
		return "the network plugin"
	}
	if s.IsPod() {
		return "the static " + strings.TrimSuffix(s.Name, path.Ext(s.Name))
	}
	return s.Name
}

// IsPod reports whether it is a static pod.
func (s Service) IsPod() bool { return strings.HasPrefix(s.Name, podPrefix) }

// IsUnit reports whether it is a systemd unit.
func (s Service) IsUnit() bool { return s.Name != CNI && !s.IsPod() }

// Paths returns the paths of the files that match.
func (s Service) Paths(match func(File) bool) []string {
	return lists.Map(lists.Where(s.Files, match), func(f File) string { return f.Path })
}

// File describes a file.
type File struct {
	Path       string
	Certs      []byte // as PEM; of a kubeconfig, the CAs that it embeds
	Kubeconfig []byte // its text without secrets, if it is one
	Bootstrap  bool   // it is the bootstrap kubeconfig of the kubelet
	HasKey     bool   // a private key in PEM format

	hasSecret bool // an embedded key, a token or an encryption key
	hasKind   bool // it is a Kubernetes configuration file
	isConfig  bool // --config or --config-file names it
	isUnit    bool // it is a unit file, a drop-in or an environment file
}

// IsSecret reports whether the file has a private key, a token or an encryption key.
func (f File) IsSecret() bool { return f.HasKey || f.hasSecret }

// IsRecognized reports whether the file is known to be configuration, as opposed to something that its service may write.
func (f File) IsRecognized() bool {
	return !f.isUnit && (f.IsSecret() || f.hasKind || len(f.Certs)+len(f.Kubeconfig) > 0)
}

// HasSettings reports whether the file belongs to a unit, or is a kubeconfig or a component's main configuration file.
func (f File) HasSettings() bool { return f.isUnit || f.isConfig || f.Kubeconfig != nil }

// IsUnit reports whether systemd reads the file.
func (f File) IsUnit() bool { return f.isUnit }

// Credential is a certificate that a service presents.
type Credential struct {
	Path string
	PEM  []byte
	// Key is the path of its key, which equals Path for a kubeconfig that embeds both. It is empty if the key was not found, or shares a
	// PEM file with the certificate.
	Key string
	// InKubeconfig means that a kubeconfig embeds or names it.
	InKubeconfig bool
	// ForBootstrap means that the kubelet uses it only if it has no other.
	ForBootstrap bool

	forEtcdctl bool // ETCDCTL_CERT names it
}

// Clients are the components that use the API through a kubeconfig, which they read only at startup.
var Clients = []model.Component{model.ControllerManager, model.Scheduler, model.Kubelet, model.KubeProxy}

// Core are the components of Kubernetes, and etcd.
var Core = append([]model.Component{model.Etcd, model.APIServer}, Clients...)

// Services returns the components, followed by the other services.
func (inv Inventory) Services() []Service { return slices.Concat(inv.Components[:], inv.Others) }

// CoreFiles returns the files of the Core components, each once.
func (inv Inventory) CoreFiles() (all []File) {
	for _, c := range Core {
		for _, f := range inv.Components[c].Files {
			if !slices.ContainsFunc(all, func(other File) bool { return other.Path == f.Path }) {
				all = append(all, f)
			}
		}
	}
	return all
}

// Settings returns a line "NAME PATH" for each file with settings of these components; see service.ConfigFiles.
func (inv Inventory) Settings(at layout.Layout, of []model.Component) (lines []string, _ error) {
	if len(of) > 0 && inv.LacksComponents() {
		return nil, ErrIncomplete
	}

	for _, c := range of {
		for _, file := range inv.Components[c].Paths(File.HasSettings) {
			lines = append(lines, at.Unit(c)+" "+file)
		}
	}
	return lines, nil
}

// ErrIncomplete is for an operation that cannot go on if an inventory LacksComponents.
var ErrIncomplete = errors.New("the search for the files that its components use did not finish")

var plainPath = regexp.MustCompile(`^(/[A-Za-z0-9_.@+-]+)+$`)

// IsPlain reports whether scripts can use a path without quotes.
func IsPlain(path string) bool { return plainPath.MatchString(path) }

// Renewable maps the certificates that quorate can replace to their keys. Their components reload them, or restart without an outage.
func (inv Inventory) Renewable() map[string]string {
	keys := map[string]string{}
	for _, c := range Core {
		for _, cred := range inv.Components[c].Credentials {
			takesEffect := !cred.InKubeconfig || slices.Contains(Clients, c)
			if takesEffect && IsPlain(cred.Path) && IsPlain(cred.Key) {
				keys[cred.Path] = cred.Key
			}
		}
	}
	return keys
}

// ExpiredOfOthers maps the expired certificates of the other services to their keys. It skips kubeconfigs, which may be a user's.
func (inv Inventory) ExpiredOfOthers(now time.Time) map[string]string {
	keys := map[string]string{}
	for _, s := range inv.Others {
		for _, cred := range s.Credentials {
			cert, err := pki.First(cred.PEM)
			expired := err == nil && now.After(cert.NotAfter)
			if expired && !cred.InKubeconfig && IsPlain(cred.Path) && IsPlain(cred.Key) {
				keys[cred.Path] = cred.Key
			}
		}
	}
	return keys
}

// Kubelet returns at with the link for the client certificate that the kubelet really rotates, which --cert-dir moves.
func (inv Inventory) Kubelet(at layout.Kubelet) layout.Kubelet {
	for _, cred := range inv.Components[model.Kubelet].Credentials {
		if cred.Rotates() && cred.InKubeconfig && !cred.ForBootstrap && IsPlain(cred.Path) {
			at.ClientPEM = cred.Path
		}
	}
	return at
}

// Certificate returns the certificate that a service presents from a path, or nil.
func (s Service) Certificate(path string) []byte {
	cred, _ := lists.Find(s.Credentials, func(c Credential) bool { return c.Path == path })
	return cred.PEM
}

// Rotates reports whether it is a certificate that the kubelet rotates.
func (c Credential) Rotates() bool { return c.Key == "" && strings.HasSuffix(c.Path, "-current.pem") }

// LacksComponents reports whether the search has failed before it was done with the components, which come first.
func (inv Inventory) LacksComponents() bool { return inv.Incomplete && len(inv.CoreFiles()) == 0 }

package addon

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/yaml"
	"k8s.io/client-go/tools/clientcmd"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki/kubeconfig"
	"quorate.dev/quorate/internal/render/component"
)

// Addon is a group of Kubernetes objects that are applied together and tracked by one digest.
type Addon struct {
	Name    string
	Objects []runtime.Object
	// Phases lists the kubeadm phases that create the objects, if quorate does not apply them itself.
	Phases [][]string
	// Of holds the inputs of those phases, for the digest.
	Of []byte
}

// The names of the add-ons.
const (
	AddonRBAC          = "rbac"
	AddonClusterInfo   = "cluster-info"
	AddonCNI           = "cni"
	AddonCoreDNS       = "coredns"
	AddonMetricsServer = "metrics-server"
	AddonKubeadm       = "kubeadm" // the configuration that kubeadm stores in the cluster
	AddonKubeProxy     = "kube-proxy"
)

// Addons returns all add-ons of the cluster, in the order in which they are applied. ca is the cluster's CA certificate in PEM. It is
// used only in cluster-info, and no digest depends on it.
func Addons(in component.Inputs, ca []byte) ([]Addon, error) {
	out, dns, err := baseAddons(in, ca)
	if err != nil {
		return nil, err
	}
	if len(in.CNIManifest) > 0 {
		cni, err := manifest(in.CNIManifest)
		if err != nil {
			return nil, fmt.Errorf("spec.network.cni %s: %w; correct the manifest", in.Spec.Network.CNI, err)
		}
		out = append(out, Addon{Name: AddonCNI, Objects: cni})
	}
	if !in.Spec.Addons.OwnDNS && dns.Name != "" {
		out = append(out, dns)
	}
	if in.Spec.Addons.MetricsServer {
		out = append(out, Addon{Name: AddonMetricsServer, Objects: metricsServer(in)})
	}
	return out, nil
}

// baseAddons returns the add-ons that every cluster needs, and the cluster DNS. An adopted cluster already has everything except
// quorate's RBAC bindings.
func baseAddons(in component.Inputs, ca []byte) (base []Addon, dns Addon, err error) {
	switch origins := in.Layout.Origins; {
	case origins.AdoptedKubeadm():
		return []Addon{{Name: AddonRBAC, Objects: bindings()}}, dns, nil
	case origins.Adopted():
		// Hand-written API servers reach kubelets under their own user name, and common guides give that binding the same name as
		// quorate's.
		return []Addon{{Name: AddonRBAC, Objects: ownBindings()}}, dns, nil
	case origins.Kubeadm():
		return byKubeadm(in)
	}
	info, err := clusterInfo(in, ca)
	if err != nil {
		return nil, dns, err
	}
	objects, err := coreDNS(in)
	if err != nil {
		return nil, dns, err
	}
	return []Addon{{Name: AddonRBAC, Objects: bindings()}, {Name: AddonClusterInfo, Objects: info}}, Addon{Name: AddonCoreDNS,
		Objects: objects}, nil
}

// Digests returns what Client.AddonDigests reports once all add-ons are applied.
func Digests(in component.Inputs) (map[string]string, error) {
	addons, err := Addons(in, nil)
	if err != nil {
		return nil, err
	}
	out := map[string]string{}
	for _, a := range addons {
		text, err := json.Marshal(a.Objects)
		if err != nil {
			return nil, fmt.Errorf("write addon %s: %w", a.Name, err)
		}
		if a.Phases != nil {
			text = fmt.Appendf(nil, "%q\n%s", a.Phases, a.Of)
		}
		out[a.Name] = host.Sum(text)[:16]
	}
	return out, nil
}

// clusterInfo returns the cluster-info ConfigMap and its RBAC rules. It tells a joining node the endpoint and the CA. The controller
// manager's bootstrapsigner signs it with each bootstrap token. Anonymous requests cannot read it (see healthOnly in package component).
func clusterInfo(in component.Inputs, ca []byte) ([]runtime.Object, error) {
	c := kubeconfig.Entry{Cluster: in.Cluster, Server: "https://" + in.Endpoint(), CA: ca}.Config()
	c.AuthInfos, c.Contexts, c.CurrentContext = nil, nil, ""
	text, err := clientcmd.Write(*c)
	if err != nil {
		return nil, fmt.Errorf("write kube-public/cluster-info: %w", err)
	}
	return append([]runtime.Object{&corev1.ConfigMap{
		TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: "ConfigMap"},
		ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespacePublic, Name: "cluster-info"},
		Data:       map[string]string{"kubeconfig": string(text)},
	}}, clusterInfoReaders()...), nil
}

// manifest parses a stream of YAML or JSON objects.
func manifest(text []byte) ([]runtime.Object, error) {
	var out []runtime.Object
	docs := yaml.NewYAMLOrJSONDecoder(bytes.NewReader(text), 4096)
	for n := 1; ; n++ {
		var u unstructured.Unstructured
		err := docs.Decode(&u.Object)
		if errors.Is(err, io.EOF) {
			return out, nil
		}
		if err != nil {
			return nil, fmt.Errorf("document %d: %w", n, err)
		}
		if len(u.Object) == 0 {
			continue
		}
		if u.GetAPIVersion() == "" || u.GetKind() == "" || u.GetName() == "" {
			return nil, fmt.Errorf("document %d has no apiVersion, kind or name", n)
		}
		out = append(out, &u)
	}
}

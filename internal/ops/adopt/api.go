package adopt

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"path"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki/kubeconfig"
	"quorate.dev/quorate/internal/render/kubeadm"
	"quorate.dev/quorate/internal/util/lists"
)

// API is what was read from an API server.
type API struct {
	Nodes           []Node
	Kubeadm         string // kubeadm's ClusterConfiguration; empty if there is none
	KubeProxy       string // kube-proxy's configuration, from its ConfigMap
	KubeProxyServer string // the API server URL in kube-proxy's kubeconfig
	PublishedServer string // the same in cluster-info
	Kubelet         string // the kubelet configuration that kubeadm gives to joining nodes
	Tokens          int    // the number of valid bootstrap tokens
	Workloads       []Workload
	Webhooks        []string
	APIServices     []string // only the aggregated ones
	Stored          string   // the source of the nodes and ConfigMaps if no API server could be queried
}

// Node is a node of the cluster.
type Node struct {
	Name, Address, Kubelet, Runtime        string
	ControlPlane, Tainted, Ready, Cordoned bool
}

// Workload is a Deployment or DaemonSet.
type Workload struct {
	Kind, Namespace, Name string
	Images                []string
	Network               bool // its pods mount the CNI configuration directory, so it provides the pod network
}

var errNoAdmin = errors.New("neither admin.conf nor super-admin.conf is a usable kubeconfig")

// queryAPI reads from a host's API server with that host's admin kubeconfig, which is held in memory only.
func queryAPI(ctx context.Context, h host.Host, seen Seen) (API, error) {
	c, err := connect(ctx, h, seen)
	if err != nil {
		return API{}, err
	}
	defer c.Close()
	var a API
	err = a.read(ctx, c)
	return a, err
}

func connect(ctx context.Context, h host.Host, seen Seen) (*kubeapi.Client, error) {
	at := layout.Kubeadm()
	port := cmp.Or(seen.Flag("kube-apiserver", "secure-port"), at.APIServer.Port)
	address := layout.Loopback
	if ip := net.ParseIP(seen.Flag("kube-apiserver", "bind-address")); ip != nil && !ip.IsUnspecified() {
		address = ip.String()
	}
	why := errNoAdmin
	for _, name := range []string{"admin", "super-admin"} {
		file := at.PKI.ConfFile(name)
		if _, there := seen.Certs[file]; !there {
			continue
		}
		ca, cert, key, err := kubeconfig.Credentials(ctx, h, file)
		if err != nil {
			why = err
			continue
		}
		// The server's certificate may lack that address, but always has this name.
		c, err := kubeapi.Connect(h, net.JoinHostPort(address, port), "kubernetes", kubeapi.Credentials{CA: ca, Cert: cert, Key: key})
		if err == nil {
			_, err = c.Rest.Get().AbsPath("/version").Do(ctx).Raw()
		}
		if err == nil {
			return c, nil
		}
		why = err
	}
	return nil, why
}

func (a *API) read(ctx context.Context, c *kubeapi.Client) error {
	var workloads [2][]Workload
	reads := []func() error{
		func() error { return a.nodes(ctx, c) },
		func() error { return a.configMaps(ctx, c) },
		func() (err error) { workloads[0], err = workloadsOf(ctx, c, "DaemonSet", "daemonsets"); return err },
		func() (err error) { workloads[1], err = workloadsOf(ctx, c, "Deployment", "deployments"); return err },
		func() error { return a.hooks(ctx, c) },
		func() error { return a.apiServices(ctx, c) },
	}
	errs := make([]error, len(reads))
	host.Each(reads, func(i int, do func() error) { errs[i] = do() })
	a.Workloads = slices.Concat(workloads[0], workloads[1])
	return errors.Join(errs...)
}

func (a *API) nodes(ctx context.Context, c *kubeapi.Client) error {
	nodes, err := kubeapi.List[corev1.Node](ctx, c.Raw, "/api/v1/nodes", nil, nil)
	if err == nil {
		a.takeNodes(nodes)
	}
	return err
}

func (a *API) takeNodes(nodes []corev1.Node) {
	for _, n := range nodes {
		s := kubeapi.StatusOf(n)
		is := Node{Name: s.Name, Address: s.Address, Kubelet: s.Version, Runtime: n.Status.NodeInfo.ContainerRuntimeVersion,
			Ready: s.Ready, Cordoned: s.Unschedulable}
		if external, has := lists.Find(n.Status.Addresses, func(a corev1.NodeAddress) bool { return a.Type == corev1.NodeExternalIP }); has {
			is.Address = cmp.Or(is.Address, external.Address) // some cloud providers report no other
		}
		is.ControlPlane = s.IsControlPlane()
		for _, t := range n.Spec.Taints {
			is.Tainted = is.Tainted || kubeapi.IsControlPlaneTaint(t) && t.Effect != corev1.TaintEffectPreferNoSchedule
		}
		a.Nodes = append(a.Nodes, is)
	}
	slices.SortFunc(a.Nodes, func(x, y Node) int { return strings.Compare(x.Name, y.Name) })
}

// kubeadm's ConfigMaps.
const (
	kubeadmConfig  = "kube-system/kubeadm-config"
	proxyConfig    = "kube-system/kube-proxy"
	kubeletsConfig = "kube-system/kubelet-config"
	clusterInfo    = "kube-public/cluster-info"
)

// kubeletsConfigFor returns the kubelets' ConfigMap for the version in a ClusterConfiguration.
func kubeletsConfigFor(config string) string {
	cc, _ := kubeadm.Read([]byte(config)) // an error is reported when the file is composed
	return "kube-system/" + kubeapi.KubeletConfigMap(cc.KubernetesVersion)
}

// configMaps reads kubeadm's ConfigMaps. A missing one is not an error.
func (a *API) configMaps(ctx context.Context, c *kubeapi.Client) error {
	all := map[string]map[string]string{}
	for _, of := range []string{kubeadmConfig, proxyConfig, kubeletsConfig, clusterInfo} {
		if of == kubeletsConfig {
			of = kubeletsConfigFor(all[kubeadmConfig]["ClusterConfiguration"])
		}
		var m corev1.ConfigMap
		namespace, name := path.Split(of)
		err := c.Read(ctx, path.Join("/api/v1/namespaces", namespace, "configmaps", name), nil, &m)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		all[of] = m.Data
	}
	a.takeConfigMaps(all)
	return nil
}

func (a *API) takeConfigMaps(all map[string]map[string]string) {
	a.Kubeadm, a.KubeProxy = all[kubeadmConfig]["ClusterConfiguration"], all[proxyConfig]["config.conf"]
	a.KubeProxyServer, _ = kubeconfig.Server([]byte(all[proxyConfig]["kubeconfig.conf"])) // a cluster may have no kube-proxy
	a.PublishedServer, _ = kubeconfig.Server([]byte(all[clusterInfo]["kubeconfig"]))      // or no cluster-info
	a.Kubelet = all[kubeletsConfigFor(a.Kubeadm)]["kubelet"]
	for key := range all[clusterInfo] {
		if strings.HasPrefix(key, "jws-kubeconfig-") { // the controller-manager signs for valid tokens only
			a.Tokens++
		}
	}
}

func workloadsOf(ctx context.Context, c *kubeapi.Client, kind, plural string) (out []Workload, err error) {
	all, err := kubeapi.List[appsv1.Deployment](ctx, c.Raw, "/apis/apps/v1/"+plural, nil, nil) // a DaemonSet has the same template
	if err != nil {
		return nil, err
	}
	for _, item := range all {
		w := Workload{Kind: kind, Namespace: item.Namespace, Name: item.Name}
		for _, container := range item.Spec.Template.Spec.Containers {
			w.Images = append(w.Images, container.Image)
		}
		for _, v := range item.Spec.Template.Spec.Volumes {
			if v.HostPath != nil && strings.HasPrefix(v.HostPath.Path, path.Dir(layout.Kubeadm().CNI.Conf)) {
				w.Network = true
			}
		}
		out = append(out, w)
	}
	return out, nil
}

func (a *API) hooks(ctx context.Context, c *kubeapi.Client) error {
	for _, kind := range []string{"validating", "mutating"} {
		all, err := kubeapi.WebhookConfigurations(ctx, c.Raw, kind)
		if err != nil {
			return err
		}
		for _, item := range all {
			for _, w := range item.Webhooks {
				to := ptr.Deref(w.ClientConfig.URL, "")
				if s := w.ClientConfig.Service; s != nil {
					to = "service " + s.Namespace + "/" + s.Name
				}
				a.Webhooks = append(a.Webhooks,
					fmt.Sprintf("%s %s/%s, %s, failurePolicy %s", kind, item.Name, w.Name, to, ptr.Deref(w.FailurePolicy, "")))
			}
		}
	}
	return nil
}

func (a *API) apiServices(ctx context.Context, c *kubeapi.Client) error {
	var list struct {
		Items []struct {
			Metadata struct{ Name string }
			Spec     struct {
				Service *struct{ Namespace, Name string }
			}
		}
	}
	if err := c.Read(ctx, "/apis/apiregistration.k8s.io/v1/apiservices", nil, &list); err != nil {
		return err
	}
	for _, item := range list.Items {
		if s := item.Spec.Service; s != nil {
			a.APIServices = append(a.APIServices, fmt.Sprintf("%s, service %s/%s", item.Metadata.Name, s.Namespace, s.Name))
		}
	}
	return nil
}

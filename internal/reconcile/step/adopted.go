package step

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki/kubeconfig"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/render/addon"
	"quorate.dev/quorate/internal/render/kubeadm"
)

// PointKubelet points an adopted kubelet to the endpoint: it changes the server in its kubeconfig, and restarts it. Its pods keep
// running.
type PointKubelet struct{ on }

func (s PointKubelet) About() plan.About {
	return plan.About{Kind: "point-kubelet", Host: s.ID, Title: "point the kubelet to the endpoint",
		Why: "the server in its kubeconfig changes, and it restarts", Seconds: table[model.Kubelet].seconds}
}

func (s PointKubelet) Need(c model.Cluster) error {
	if err := s.Prepared(c); err != nil {
		return err
	}
	h := c.Hosts[s.ID]
	if !h.Runs(model.Kubelet) {
		return errors.New("its kubelet is not running")
	}
	for _, v := range model.LocalLBs {
		if is, want := h.Components[v], s.Want.Components[v]; want.Disk.Or("") != "" && !model.Same(is.Running, want.Running) {
			return errors.New("its load balancer has not loaded the endpoint's address yet")
		}
	}
	if route := s.Want.Via.Or(model.Route{}); route.Kind == model.FixedServer && !route.Backends.Any(c.Serving()) {
		return precond.NoAPI(c, " yet")
	}
	return s.EndpointWorks(c)
}

func (s PointKubelet) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) {
		h.Via, h.Components[model.Kubelet].Running = s.Want.Via, s.Want.Components[model.Kubelet].Running
		if precond.Changes(h, s.Want, model.Kubelet) {
			h.Components[model.Kubelet].Running = model.Is(service.OtherBinary)
		}
		if s.Want.KubeletServer.Known() {
			h.KubeletServer = s.Want.KubeletServer
		}
	})
}

func (s PointKubelet) Interim(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) {
		h.Via, h.Components[model.Kubelet].Running = model.Is(model.Route{}), model.Is("")
	})
}

// tryEndpointScript prints curl's error if the endpoint does not route to a server with the cluster's certificate.
const tryEndpointScript = `[ -f $AT_CA_CERT ] && command -v curl >/dev/null || exit 0
said=$(curl -qgsS --noproxy '*' -m 5 -o /dev/null --cacert $AT_CA_CERT "https://$1/" 2>&1) || echo "$said" | grep -m 1 '^curl: (' || true`

// tryEndpoint sends a request from the step's host, before a client there depends on the endpoint. A healthy load balancer does not prove
// that it gets the connections: a pod's hostPort is only a NAT rule.
func tryEndpoint(ctx context.Context, e remote.Env) error {
	failure, err := remote.Sh(ctx, e, "try the endpoint", e.Goal.Layout.Script(tryEndpointScript), e.Goal.Base.Endpoint())
	if err == nil && failure != "" {
		err = fmt.Errorf("%w: the endpoint does not route to an API server from this host (%s); check for a pod with that hostPort, and for "+
			"firewall rules", remote.ErrNotYet, failure)
	}
	return err
}

func (s PointKubelet) Do(ctx context.Context, e remote.Env) error {
	if err := tryEndpoint(ctx, e); err != nil {
		return err
	}
	at := e.Goal.Layout.Kubelet.Kubeconfig
	old, err := e.Host.ReadFile(ctx, at)
	if err != nil {
		return err
	}
	text, err := kubeconfig.SetServer(old, "https://"+e.Goal.Base.Endpoint())
	if err != nil {
		return fmt.Errorf("%s: %w", at, err)
	}
	if err := remote.Write(ctx, e, []host.File{{Path: at, Content: text, Mode: 0o600, Secret: true}}); err != nil {
		return err
	}
	_, err = remote.Sh(ctx, e, "restart the kubelet", `systemctl restart "$1"`, e.Goal.Layout.Service(model.Kubelet))
	return err
}

func pointKubelet(have *model.Host, at on, c model.Cluster) []plan.Step {
	if precond.RepointsKubelet(c, have, at.Want) {
		return []plan.Step{PointKubelet{at}}
	}
	return nil
}

// EditAddon changes the ConfigMaps of an adopted kubeadm cluster in place, where Addon would run kubeadm's phases.
type EditAddon struct{ Addon }

func (s EditAddon) Need(c model.Cluster) error {
	return cmp.Or(s.Through(c), s.otherEndpoint(c), s.ready(c))
}

// otherEndpoint refuses to replace an adopted cluster's existing endpoint, unless the file keeps it working as a former endpoint.
func (s EditAddon) otherEndpoint(c model.Cluster) error {
	is, known := c.Published.KubeadmConfig.Get()
	if s.Name != addon.AddonKubeadm || !known || is == "" || s.names.Former.Has(is) ||
		!model.Differs(c.Published.KubeadmConfig, s.names.KubeadmConfig) {
		return nil
	}
	return precond.Operator(fmt.Sprintf("the cluster's endpoint is %s, and clients use it: set it as controlPlaneEndpoint to keep it, or "+
		"list it in formerEndpoints so that it keeps working alongside the new one", strings.TrimPrefix(is, "https://")))
}

// retagProxy sets an adopted kube-proxy to the cluster's version.
func retagProxy(ctx context.Context, e remote.Env, c *kubeapi.Client) error {
	image, _, err := c.ProxyImage(ctx)
	if err != nil || image == "" {
		return err
	}
	return c.SetProxyImage(ctx, service.Retagged(image, e.Goal.Base.ImageKubeProxy))
}

// upgradeDNS upgrades an adopted CoreDNS to the version that matches the cluster's.
func upgradeDNS(ctx context.Context, e remote.Env, c *kubeapi.Client) error {
	image := e.Goal.Base.ImageCoreDNS
	is, err := c.FoundDNS(ctx)
	if err != nil || !is.Behind(image) {
		return err
	}
	err = editKubeadm(ctx, c, func(doc *kubeadm.Document) error {
		_, tag := service.SplitImage(image)
		doc.MoveDNSTag(tag)
		return nil
	})
	if err != nil {
		return err
	}
	return c.UpgradeDNS(ctx, is, image)
}

// editKubeadm changes kubeadm's configuration in the cluster.
func editKubeadm(ctx context.Context, c *kubeapi.Client, change func(*kubeadm.Document) error) error {
	return c.EditConfigMap(ctx, "kube-system", "kubeadm-config", "ClusterConfiguration", func(old []byte) ([]byte, error) {
		doc, err := kubeadm.Parse(old)
		if err == nil {
			err = change(doc)
		}
		if err != nil {
			return nil, err
		}
		return doc.Text()
	})
}

// Do writes the file's settings into the adopted ConfigMaps, and leaves the rest of them unchanged. It does not recreate a deleted
// ConfigMap.
func (s EditAddon) Do(ctx context.Context, e remote.Env) error {
	c, err := e.API(ctx)
	if err != nil {
		return err
	}
	point := func(namespace, name, key string, server model.Known[string]) error {
		if !server.Known() {
			return nil
		}
		return c.EditConfigMap(ctx, namespace, name, key, func(old []byte) ([]byte, error) { return kubeconfig.SetServer(old, server.Or("")) })
	}
	if s.Name == addon.AddonKubeProxy {
		return point("kube-system", "kube-proxy", "kubeconfig.conf", s.names.KubeProxy)
	}
	err = editKubeadm(ctx, c, func(doc *kubeadm.Document) error {
		if e.Goal.Upgraded || e.Goal.EtcdChanges {
			_, tag := service.SplitImage(e.Goal.Base.ImageEtcd)
			doc.SetVersions(e.Goal.Artifacts.Versions.Kubernetes, tag)
		}
		doc.ReplaceSANs(e.Goal.CurrentSAN)
		doc.AddSANs(e.Goal.File.Spec.SANs()...)
		for name, of := range e.Goal.File.Spec.Components {
			for _, flag := range slices.Sorted(maps.Keys(of.ExtraArgs)) {
				if err := doc.SetFlag(name, flag, of.ExtraArgs[flag]...); err != nil {
					return err
				}
			}
		}
		if err := encryptInKubeadm(e, doc); err != nil {
			return err
		}
		if server := s.names.KubeadmConfig.Or(""); server != "" {
			doc.SetEndpoint(strings.TrimPrefix(server, "https://"))
		}
		if e.Goal.Layout.Origins.EtcdBesidePods() {
			doc.SetEtcdEndpoints(e.Goal.EtcdEndpoints(doc.EtcdEndpoints(), e.IsLeaving))
		}
		return nil
	})
	if err != nil {
		return err
	}
	err = point("kube-public", "cluster-info", "kubeconfig", s.names.ClusterInfo)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

package collect

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"strings"
	"sync"

	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/kubeconfig"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/render/addon"
	"quorate.dev/quorate/internal/render/kubeadm"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/lists"
)

func (o *Observer) queryAPI(ctx context.Context, ob *observe.Observation, shared *pki.Shared) observe.APIView {
	v := observe.APIView{Err: ob.Nobody("API server", func(h *goal.Host) bool { return h.Node.ControlPlane }),
		Nodes: map[model.HostID]kubeapi.NodeStatus{}, Moving: map[model.HostID][]kubeapi.Pod{}}
	if shared == nil {
		return v
	}
	serving := lists.Where(ob.IDs(), func(id model.HostID) bool { return ob.Facts[id].Err == nil && ob.Facts[id].Readyz && !ob.Pending[id] })
	ctx, cancel := limits.With(ctx, limits.Queries+2*slownessOf(ob, serving...))
	defer cancel()
	for _, id := range serving {
		err := func() error {
			limited, cancel := limits.With(ctx, limits.Query+slownessOf(ob, id))
			defer cancel()
			c, err := o.API(limited, o.Hosts[id], shared)
			if err != nil {
				return err
			}
			if err = read(limited, &v, c, ob, *shared); err == nil {
				v.Workloads = o.workloads(ctx, c, ob.AwaitsPruning())
			}
			return err
		}()
		if err == nil {
			v.Err = nil
			return v
		}
		v.Err = fmt.Errorf("query the API server on %s: %w", id, limits.WithHint(err))
	}
	return v
}

// read runs all queries in parallel, after the first has established the connection.
func read(ctx context.Context, v *observe.APIView, c *kubeapi.Client, ob *observe.Observation, keys pki.Shared) error {
	nodes, err := c.Nodes(ctx)
	if err != nil {
		return err
	}
	queries := []func() error{
		func() error {
			if err := addons(ctx, v, c, ob.Goal); err != nil {
				return err
			}
			return plugin(ctx, v, c, ob, nodes)
		},
		func() (err error) {
			if err = readApplied(ctx, v, c, ob.Goal.File); err == nil {
				v.Proxy, err = proxySettings(ctx, c, ob.Goal, v.Stored.File)
			}
			return err
		},
		func() (err error) { v.OldCAs, err = c.HasOldCAs(ctx, keys); return err },
	}
	if ob.Goal.Want.Origins.AdoptedKubeadm() {
		queries = append(queries, func() error { return readKubeadm(ctx, v, c, ob.Goal.File) })
	}
	if ob.HasUnobservedProxy() {
		queries = append(queries, func() (err error) {
			v.Proxies, err = c.Readers(ctx, "kube-system", "k8s-app=kube-proxy", "kube-proxy", observe.ProxyKey)
			if errors.Is(err, fs.ErrNotExist) { // the cluster uses a replacement for kube-proxy
				return nil
			}
			return err
		})
	}
	var mu sync.Mutex
	v.Names = map[string]string{}
	for doc, of := range documents(ob.Goal) {
		queries = append(queries, func() error {
			server, err := of(ctx, c)
			if err != nil {
				return nil // this one stays unknown; the other results still count
			}
			mu.Lock()
			defer mu.Unlock()
			v.Names[doc] = server
			return nil
		})
	}
	for _, n := range nodes {
		id := model.HostID(n.Name)
		v.Nodes[id] = n
		if !n.Leaving {
			continue
		}
		queries = append(queries, func() error {
			pods, err := c.PodsOn(ctx, n)
			mu.Lock()
			defer mu.Unlock()
			v.Moving[id] = pods
			return err
		})
	}
	return together(queries)
}

// readKubeadm reads the configurations that kubeadm stores in an adopted cluster.
func readKubeadm(ctx context.Context, v *observe.APIView, c *kubeapi.Client, file *spec.Cluster) (err error) {
	if v.KubeadmConfig, err = c.KubeadmConfiguration(ctx); err == nil && len(file.Spec.KubeletConfiguration) > 0 {
		v.KubeletConfigs, err = c.KubeletConfigurations(ctx, v.KubeadmConfig)
	}
	return err
}

// together runs the calls in parallel, and returns the error of the first in the list that fails.
func together(calls []func() error) error {
	errs := make([]error, len(calls))
	host.Each(calls, func(i int, do func() error) { errs[i] = do() })
	return cmp.Or(errs...)
}

// addons reads which add-ons are applied, and whether their pods are ready.
func addons(ctx context.Context, v *observe.APIView, c *kubeapi.Client, g *goal.Goal) error {
	digests, err := c.AddonDigests(ctx)
	if err != nil {
		return err
	}
	v.Addons = map[string]model.Installed{}
	for name, digest := range digests {
		v.Addons[name] = model.Installed{Digest: digest, Valid: digest != ""}
	}
	for name, of := range map[string]string{addon.AddonCoreDNS: "coredns", addon.AddonMetricsServer: "metrics-server"} {
		if g.Want.Addons[name].Not(model.Installed{}) && v.Addons[name].Valid && g.Bridged() {
			if ready, want, err := c.Deployment(ctx, "kube-system", of); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			} else if err != nil || ready < v.Possible(want) {
				v.Addons[name] = model.Installed{Digest: digests[name]}
				if name == addon.AddonCoreDNS { // only for diagnostics
					v.DNS, _ = c.Readers(ctx, "kube-system", observe.DNSPods, of, "Corefile")
				}
			}
		}
	}
	return proxyVersion(ctx, v, c, g)
}

// plugin marks a network plugin that quorate provides as valid only once its DaemonSets are rolled out. It does not wait for nodes whose
// kubelets were not observed running.
func plugin(ctx context.Context, v *observe.APIView, c *kubeapi.Client, ob *observe.Observation, nodes []kubeapi.NodeStatus) error {
	is := v.Addons[addon.AddonCNI]
	if !ob.Goal.File.Spec.Network.HasPlugin() || !is.Valid {
		return nil
	}
	var away int32
	for _, n := range nodes {
		away += int32(model.Ordinal(!ob.Facts[model.HostID(n.Name)].Up(model.Kubelet)))
	}
	sets, err := addon.Daemons(ob.Goal.Artifacts.Manifest)
	for _, d := range sets {
		text, err := c.Raw(ctx, "/apis/apps/v1/namespaces/"+d.Namespace+"/daemonsets/"+d.Name, nil)
		if err == nil {
			err = json.Unmarshal(text, &d)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		s := d.Status
		is.Valid = is.Valid && err == nil && s.ObservedGeneration >= d.Generation &&
			min(s.UpdatedNumberScheduled, s.NumberAvailable) >= max(1, s.DesiredNumberScheduled-away)
	}
	v.Addons[addon.AddonCNI] = is
	return err
}

// Departed returns the hosts that were removed from the file, and that the cluster still tracks.
func Departed(ctx context.Context, c *kubeapi.Client, file *spec.Cluster) ([]kubeapi.Departed, error) {
	v := observe.APIView{Nodes: map[model.HostID]kubeapi.NodeStatus{}}
	if len(file.FoundAndGone()) > 0 { // only their Nodes may have their addresses
		nodes, err := c.Nodes(ctx)
		if err != nil {
			return nil, err
		}
		for _, n := range nodes {
			v.Nodes[model.HostID(n.Name)] = n
		}
	}
	err := readApplied(ctx, &v, c, file)
	return v.Departed, err
}

// readApplied reads the last applied file and the list of removed hosts from the cluster.
func readApplied(ctx context.Context, v *observe.APIView, c *kubeapi.Client, file *spec.Cluster) error {
	stored, list, err := c.StoredFile(ctx)
	if err != nil {
		return err
	}
	v.Stored = stored
	return v.CompareKept(file, stored.File, list)
}

// documents returns a function that reads the server from each ConfigMap, keyed by the ConfigMap's name.
func documents(g *goal.Goal) map[string]func(context.Context, *kubeapi.Client) (string, error) {
	out := map[string]func(context.Context, *kubeapi.Client) (string, error){
		observe.InClusterInfo: inConfigMap("kube-public", "cluster-info", "kubeconfig", kubeconfig.Server),
	}
	if g.Layout.Origins.Kubeadm() {
		out[observe.InKubeProxy] = inConfigMap("kube-system", "kube-proxy", observe.ProxyKey, kubeconfig.Server)
		out[observe.InKubeadmConfig] = inConfigMap("kube-system", "kubeadm-config", "ClusterConfiguration", endpointIn)
	}
	return out
}

// inConfigMap returns a function that reads a server from a key of a ConfigMap. A value that cannot be parsed yields "".
func inConfigMap(namespace, name, key string, server func([]byte) (string, error)) func(context.Context, *kubeapi.Client) (string, error) {
	return func(ctx context.Context, c *kubeapi.Client) (string, error) {
		data, err := c.ConfigMap(ctx, namespace, name)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return "", err
		}
		address, err := server([]byte(data[key]))
		if err != nil {
			return "", nil
		}
		return address, nil
	}
}

// endpointIn returns the endpoint in kubeadm's ClusterConfiguration, as a URL.
func endpointIn(text []byte) (string, error) {
	var c kubeadm.Stored // of any version
	if err := yaml.Unmarshal(text, &c); err != nil || c.ControlPlaneEndpoint == "" {
		return "", err
	}
	if _, _, err := net.SplitHostPort(c.ControlPlaneEndpoint); err != nil { // kubeadm then uses its default port
		return "https://" + net.JoinHostPort(strings.Trim(c.ControlPlaneEndpoint, "[]"), layout.Kubeadm().APIServer.Port), nil
	}
	return "https://" + c.ControlPlaneEndpoint, nil
}

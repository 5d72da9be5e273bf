package kubeapi

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/lists"
)

// The variables from which a pod's client library takes the API server's address.
const (
	ServiceHostVar = "KUBERNETES_SERVICE_HOST"
	ServicePortVar = "KUBERNETES_SERVICE_PORT"
)

// FixedServer is a workload whose pods set KUBERNETES_SERVICE_HOST instead of using the Service kubernetes.
type FixedServer struct {
	Workload    string // such as "DaemonSet kube-system/cilium"
	Host, Port  string // Port is "" unless it is set too
	ConfigMap   string // namespace/name, if Host comes from one
	HostNetwork bool
}

// EtcdClient is a workload whose pods are given URLs in a variable that has ETCD in its name.
type EtcdClient struct {
	Workload, Variable, URLs string
	ConfigMap                string // namespace/name, if the value comes from one
	Path                     string // of the workload in the API
}

// workload has only the fields that FixedServers needs, so that large lists are cheap to decode.
type workload struct {
	Metadata struct{ Namespace, Name string }
	Spec     struct {
		Replicas *int
		Template struct {
			Spec struct {
				HostNetwork                bool
				Containers, InitContainers []environment
			}
		}
	}
}

type environment struct {
	Env     []corev1.EnvVar
	EnvFrom []corev1.EnvFromSource
}

// FixedServers searches all DaemonSets, Deployments and StatefulSets. It follows envFrom only for pods on the host's network,
// where network plugins run: anywhere else it would have to read most of the cluster's ConfigMaps.
func (c *Client) FixedServers(ctx context.Context) (found []FixedServer, etcd []EtcdClient, failed error) {
	cache := map[string]map[string]string{}
	kinds := []string{"DaemonSet", "Deployment", "StatefulSet"}
	listed, errs := make([][]workload, len(kinds)), make([]error, len(kinds))
	host.Each(kinds, func(i int, kind string) {
		listed[i], errs[i] = List[workload](ctx, c.Raw, "/apis/apps/v1/"+strings.ToLower(kind)+"s", nil, nil)
	})
	for i, kind := range kinds {
		all, err := listed[i], errs[i]
		failed = cmp.Or(failed, err)
		for _, w := range all {
			ns, pod := w.Metadata.Namespace, w.Spec.Template.Spec
			if w.Spec.Replicas != nil && *w.Spec.Replicas == 0 {
				continue
			}
			configMap := func(name string) map[string]string {
				data, read := cache[ns+"/"+name]
				if !read {
					if data, err = c.ConfigMap(ctx, ns, name); !errors.Is(err, fs.ErrNotExist) {
						failed = cmp.Or(failed, err)
					}
					cache[ns+"/"+name] = data
				}
				return data
			}
			name := kind + " " + ns + "/" + w.Metadata.Name
			path := "/apis/apps/v1/namespaces/" + ns + "/" + strings.ToLower(kind) + "s/" + w.Metadata.Name
			for _, env := range slices.Concat(pod.InitContainers, pod.Containers) {
				etcd = lists.Add(etcd, env.etcdClients(name, path, ns, configMap)...)
				host, from := env.lookup(ServiceHostVar, pod.HostNetwork, configMap)
				if host == "" || strings.Contains(host, "$(") {
					continue
				}
				server := FixedServer{Workload: name, Host: host, HostNetwork: pod.HostNetwork}
				if server.Port, _ = env.lookup(ServicePortVar, pod.HostNetwork, configMap); from != "" {
					server.ConfigMap = ns + "/" + from
				}
				found = lists.Add(found, server)
			}
		}
	}
	return found, etcd, failed
}

func (e environment) etcdClients(workload, path, namespace string, configMap func(string) map[string]string) (found []EtcdClient) {
	for _, v := range lists.Where(e.Env, func(v corev1.EnvVar) bool { return strings.Contains(v.Name, "ETCD") }) {
		urls, from := e.lookup(v.Name, false, configMap)
		if from != "" {
			from = namespace + "/" + from
		}
		if strings.Contains(urls, "://") {
			found = append(found, EtcdClient{workload, v.Name, urls, from, path})
		}
	}
	return found
}

// lookup returns a variable's value and the ConfigMap that it comes from. As in the kubelet, the last definition wins.
func (e environment) lookup(name string, envFrom bool, configMap func(string) map[string]string) (value, from string) {
	for _, v := range slices.Backward(e.Env) {
		switch {
		case v.Name != name:
		case v.ValueFrom != nil && v.ValueFrom.ConfigMapKeyRef != nil:
			ref := v.ValueFrom.ConfigMapKeyRef
			return configMap(ref.Name)[ref.Key], ref.Name
		default:
			return v.Value, ""
		}
	}
	for _, source := range slices.Backward(e.EnvFrom) {
		if key, ok := strings.CutPrefix(name, source.Prefix); ok && envFrom && source.ConfigMapRef != nil {
			if value, ok := configMap(source.ConfigMapRef.Name)[key]; ok {
				return value, source.ConfigMapRef.Name
			}
		}
	}
	return "", ""
}

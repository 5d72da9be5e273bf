package refs

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/limits"
)

// API provides read access to a cluster's API.
type API interface {
	// Raw returns the response to a GET request for a path with the given parameters.
	Raw(ctx context.Context, path string, params map[string]string) ([]byte, error)
}

// The limits on API queries: the total time, the objects per page, and the number of pages.
const (
	page      = "200"
	mostPages = 20
)

// namespaces lists the namespaces whose ConfigMaps point components and users to the API.
var namespaces = []string{"kube-system", "kube-public"}

// InObjects searches the endpoints of the kubernetes Service, the ConfigMaps in the system namespaces and, if secrets is set, all
// Secrets.
func (c Cluster) InObjects(ctx context.Context, api API, secrets bool) (out []Mention, notChecked []string) {
	ctx, cancel := limits.With(ctx, limits.APIRequest)
	defer cancel()
	note := func(err error) {
		if err != nil {
			notChecked = append(notChecked, err.Error())
		}
	}
	servers, err := kubeapi.APIServerAddresses(ctx, api.Raw)
	note(err)
	for _, a := range servers {
		out = append(out, Mention{Host: InCluster, Kind: Endpoint, Place: "EndpointSlice default/kubernetes", Name: a, Certain: true})
	}
	for _, ns := range namespaces {
		note(pages(ctx, api, "/api/v1/namespaces/"+ns+"/configmaps", func(text []byte) (string, error) {
			var list corev1.ConfigMapList
			err := json.Unmarshal(text, &list)
			for _, m := range list.Items {
				for _, key := range slices.Sorted(maps.Keys(m.Data)) {
					out = append(out, c.inValue(ConfigMap, ns+"/"+m.Name, key, []byte(m.Data[key]))...)
				}
			}
			return list.Continue, err
		}))
	}
	if !secrets {
		return out, notChecked
	}
	note(pages(ctx, api, "/api/v1/secrets", func(text []byte) (string, error) {
		var list corev1.SecretList
		err := json.Unmarshal(text, &list)
		for _, s := range list.Items {
			for _, key := range slices.Sorted(maps.Keys(s.Data)) {
				out = append(out, c.inValue(Secret, s.Namespace+"/"+s.Name, key, s.Data[key])...)
			}
		}
		return list.Continue, err
	}))
	return out, notChecked
}

// records are quorate's own ConfigMaps, which name removed hosts on purpose.
var records = []string{"kube-system/quorate-cluster", "kube-system/quorate-drills"}

func (c Cluster) inValue(kind Kind, object, key string, value []byte) []Mention {
	at := Mention{Host: InCluster, Kind: kind, Place: object + " " + key}
	if slices.Contains(records, object) || len(value) > 1<<20 {
		return nil
	}
	if strings.Contains(string(value), "clusters:") {
		if servers, err := c.servers(value, at); err == nil {
			return servers
		}
	}
	return c.mentions(string(value), at)
}

// pages reads a list page by page. take processes a page and returns its continue token.
func pages(ctx context.Context, api API, path string, take func([]byte) (string, error)) error {
	params := map[string]string{"limit": page}
	for range mostPages {
		text, err := api.Raw(ctx, path, params)
		if err != nil {
			return err
		}
		next, err := take(text)
		if err != nil {
			return fmt.Errorf("read %s: %w", path, err)
		}
		if next == "" {
			return nil
		}
		params["continue"] = next
	}
	return fmt.Errorf("%s: only the first %d pages were read", path, mostPages)
}

// InWorkloads returns the fixed API server addresses of workloads. One that is a single control plane node's, or a dropped
// endpoint, is a problem even while it works.
func InWorkloads(servers []kubeapi.FixedServer, fixed []model.FixedClient, searchErr error) (out []Mention, notChecked []string) {
	for _, s := range servers {
		m := Mention{Host: InCluster, Kind: Workload, Place: s.Workload, Name: strings.Trim(s.Host, "[]"), Port: s.Port}
		for _, client := range fixed {
			if name, _ := cut(client.Server); client.Name != s.Workload || client.Needs != model.AnyAPIServer || name != m.Name {
				continue
			}
			if m.Why, m.Fix = "its pods reach the API only through "+client.Hosts.String(), client.Fix; client.Dropped {
				m.Why = "this is no longer an endpoint in the cluster file"
			}
		}
		out = append(out, m)
	}
	if searchErr != nil {
		notChecked = append(notChecked, "workloads: "+searchErr.Error())
	}
	return out, notChecked
}

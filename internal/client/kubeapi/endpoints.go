package kubeapi

import (
	"context"
	"errors"
	"io/fs"

	corev1 "k8s.io/api/core/v1"
	discovery "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// EndpointSlices lists the slices of a Service, or those of a whole namespace if service is "". On a server without that API, it derives
// them from the ready addresses in Endpoints.
func EndpointSlices(ctx context.Context, get Getter, namespace, service string) ([]discovery.EndpointSlice, error) {
	var byLabel, byName map[string]string
	if service != "" {
		byLabel = map[string]string{"labelSelector": discovery.LabelServiceName + "=" + service}
		byName = map[string]string{"fieldSelector": "metadata.name=" + service}
	}
	all, err := List[discovery.EndpointSlice](ctx, get, "/apis/discovery.k8s.io/v1/namespaces/"+namespace+"/endpointslices", byLabel, nil)
	if !errors.Is(err, fs.ErrNotExist) {
		return all, err
	}
	older, err := List[endpoints](ctx, get, "/api/v1/namespaces/"+namespace+"/endpoints", byName, nil)
	for _, e := range older {
		for _, subset := range e.Subsets {
			slice := discovery.EndpointSlice{Ports: subset.Ports}
			slice.Namespace, slice.Labels = namespace, map[string]string{discovery.LabelServiceName: e.Metadata.Name}
			for _, a := range subset.Addresses {
				slice.Endpoints = append(slice.Endpoints, discovery.Endpoint{Addresses: []string{a.IP}, NodeName: a.NodeName})
			}
			all = append(all, slice)
		}
	}
	return all, err
}

// endpoints has the fields of an Endpoints object that EndpointSlices needs.
type endpoints struct {
	Metadata metav1.ObjectMeta
	Subsets  []struct {
		Ports     []discovery.EndpointPort
		Addresses []struct {
			IP       string
			NodeName *string
		}
	}
}

// APIServerAddresses returns the addresses behind the kubernetes Service.
func APIServerAddresses(ctx context.Context, get Getter) (addresses []string, err error) {
	all, err := EndpointSlices(ctx, get, metav1.NamespaceDefault, "kubernetes")
	for _, slice := range all {
		for _, e := range slice.Endpoints {
			addresses = append(addresses, e.Addresses...)
		}
	}
	return addresses, err
}

// ClusterIPs returns the cluster IPs of a Service. Servers without dual-stack support have only the field for one.
func ClusterIPs(s corev1.Service) []string {
	if len(s.Spec.ClusterIPs) == 0 && s.Spec.ClusterIP != "" {
		return []string{s.Spec.ClusterIP}
	}
	return s.Spec.ClusterIPs
}

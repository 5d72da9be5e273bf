package baseline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"path"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/lists"
)

const (
	dnsName      = "dns"
	endpointName = "endpoint"
	kubeletName  = "kubelet"
)

type condition struct{ Type, Status, Reason, Message string }

// apiServices returns the aggregated APIs. The built-in ones come and go with the version of Kubernetes.
func apiServices(ctx context.Context, get kubeapi.Getter) (results, error) {
	type apiService struct {
		Metadata struct{ Name string }
		Spec     struct{ Service *struct{} }
		Status   struct{ Conditions []condition }
	}
	aggregated := func(s apiService) bool { return s.Spec.Service != nil }
	all, err := kubeapi.List(ctx, get, "/apis/apiregistration.k8s.io/v1/apiservices", nil, aggregated)

	found := results{}
	for _, s := range all {
		name := "apiservice/" + s.Metadata.Name
		available, _ := lists.Find(s.Status.Conditions, func(c condition) bool { return c.Type == "Available" })
		found[name] = ""
		if available.Status != string(corev1.ConditionTrue) {
			found[name] = "unavailable: " + available.Message
		}
	}
	return found, err
}

func webhooks(ctx context.Context, get kubeapi.Getter) (results, error) {
	all, err := kubeapi.Webhooks(ctx, get)

	found := results{}
	for _, w := range lists.Where(all, func(w kubeapi.Webhook) bool { return w.HasRules }) {
		name := path.Join("webhook", w.Configuration, w.Name)
		found[name] = ""
		if !w.Available {
			found[name] = "its Service " + w.Service + " has no ready endpoint"
		}
	}
	return found, err
}

// dnsService returns the cluster IP of cluster DNS, or "" if it has no Service.
func dnsService(ctx context.Context, get kubeapi.Getter) (string, error) {
	services, err := kubeapi.List[corev1.Service](ctx, get, "/api/v1/namespaces/kube-system/services", nil, nil)
	dns, _ := kubeapi.DNSService(services)
	return dns.Spec.ClusterIP, err
}

// kubeletResults has the outcome of a query through the API server, on which kubectl logs and exec depend.
func kubeletResults(err error) results {
	if err != nil {
		return results{kubeletName: "the API server could not query it: " + err.Error()}
	}
	return results{kubeletName: ""}
}

// tryDNS resolves a Service's name from a node, which also takes the node's Service routing and the pod network. SSH forwards only TCP.
// It uses the name server and the domain that the kubelet gives to new pods, or the cluster's if those are not known.
func tryDNS(ctx context.Context, from host.Dialer, kubelet *kubeapi.KubeletDNS, server, domain string) (results, error) {
	if kubelet != nil {
		if len(kubelet.ClusterDNS) == 0 {
			return results{dnsName: "the kubelet gives pods no cluster DNS server"}, nil
		}
		server = kubelet.ClusterDNS[0]
		domain = cmp.Or(kubelet.ClusterDomain, domain)
	}
	address := net.JoinHostPort(server, "53")

	ctx, cancel := limits.With(ctx, limits.ServiceRequest)
	defer cancel()
	resolver := net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		conn, err := from.Dial(ctx, "tcp", address)
		if err == nil {
			context.AfterFunc(ctx, func() { _ = conn.Close() }) // a forwarded connection has no deadlines
		}
		return conn, err
	}}

	name := "kubernetes.default.svc." + strings.TrimSuffix(domain, ".") + "."
	_, err := resolver.LookupIPAddr(ctx, name)
	if failed, ok := errors.AsType[*net.DNSError](err); ok { // its own text names this machine's name server
		return results{dnsName: fmt.Sprintf("a query for %s to %s over TCP failed: %s", name, address, failed.Err)}, nil
	}
	return results{dnsName: ""}, err
}

// tryEndpoint sends a request through the endpoint from a node, on a new connection.
func (c *Checker) tryEndpoint(ctx context.Context, ob *observe.Observation, from model.HostID) (results, error) {
	api, err := c.Engine.ThroughEndpoint(ob, from)
	if err != nil {
		return nil, err
	}
	defer api.Close()

	ctx, cancel := limits.With(ctx, limits.ServiceRequest)
	defer cancel()
	if _, err := api.Raw(ctx, "/api/v1/namespaces/kube-system", nil); err != nil {
		return results{endpointName: err.Error()}, nil
	}
	return results{endpointName: ""}, nil
}

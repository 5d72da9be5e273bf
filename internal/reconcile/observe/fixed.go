package observe

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
)

// Workloads is the result of searching the cluster's workloads for fixed server addresses.
type Workloads struct {
	Fixed []kubeapi.FixedServer
	Etcd  []kubeapi.EtcdClient
	Err   error // why the search is incomplete
	// DNSNodes has the node of each ready pod of the cluster's DNS.
	DNSNodes []string
}

// appliedEndpoints returns the current and former endpoints in the last applied file.
func appliedEndpoints(text []byte) []string {
	var file struct {
		Spec struct {
			ControlPlaneEndpoint string
			FormerEndpoints      []string
		}
	}
	if yaml.Unmarshal(text, &file) != nil { // keptHosts reports it
		return nil
	}
	return append(file.Spec.FormerEndpoints, file.Spec.ControlPlaneEndpoint)
}

// fixedClients records the clients that depend on particular hosts, or on an endpoint that the file drops.
func (o *Observation) fixedClients(g *goal.Goal, c *model.Cluster) {
	s := g.File.Spec
	if id := o.controlPlaneAt(g, s.ControlPlaneEndpoint); id != "" && s.LoadBalancer.Kind == spec.ExternalBalancer {
		c.Fixed = append(c.Fixed, model.FixedClient{Name: "clients of the endpoint " + s.ControlPlaneEndpoint,
			Server: s.ControlPlaneEndpoint, Hosts: model.SetOf(id),
			Separate: !strings.HasSuffix(s.ControlPlaneEndpoint, ":"+g.Layout.APIServer.Port),
			Fix:      "move them to a highly available endpoint (controlPlaneEndpoint and loadBalancer)"})
	}
	c.Fixed = slices.Concat(c.Fixed, o.virtualIPHolders(g), o.workerProxies(g), o.etcdOverrides(g), o.etcdClients(g), o.unitClients(g))
	if err := cmp.Or(o.API.Err, o.API.Workloads.Err); err != nil && c.Bootstrapped() {
		c.FixedUnknown = err.Error()
	}
	for _, node := range o.API.Workloads.DNSNodes {
		c.DNSNodes = c.DNSNodes.With(model.HostID(node))
	}
	for _, w := range o.API.Workloads.Fixed {
		server := net.JoinHostPort(strings.Trim(w.Host, "[]"), cmp.Or(w.Port, "443"))
		client := model.FixedClient{Name: w.Workload, Server: server, Blocks: true, Separate: cmp.Or(w.Port, "443") != g.Layout.APIServer.Port}
		if id := o.controlPlaneAt(g, server); id != "" {
			client.Hosts = model.SetOf(id)
		}
		ownPort := !client.Hosts.IsEmpty() && w.Port == g.Layout.APIServer.Port // the API server itself keeps serving it
		client.Dropped = !ownPort && slices.Contains(o.API.endpoints, server) && server != s.ControlPlaneEndpoint &&
			!slices.Contains(s.FormerEndpoints, server)
		if !client.Hosts.IsEmpty() || client.Dropped {
			client.Fix = o.repoint(g, w, client.Dropped)
			c.Fixed = append(c.Fixed, client)
		}
	}
}

// controlPlaneAt returns the control plane node that a server's address or name belongs to, or "". An external endpoint's
// name belongs to a node if it resolves to that node alone on every host whose kubelet uses it.
func (o *Observation) controlPlaneAt(g *goal.Goal, server string) model.HostID {
	name, _, _ := net.SplitHostPort(server)
	id, known := o.resident(g, name)
	if !known && g.File.Spec.LoadBalancer.Kind == spec.ExternalBalancer {
		var addresses []string
		for _, f := range o.Facts {
			if f.Server == "https://"+server {
				addresses = append(addresses, f.Resolved...)
			}
		}
		if addresses = slices.Compact(addresses); len(addresses) == 1 {
			id, _ = o.resident(g, addresses[0])
		}
	}
	if o.isControlPlane(g, id) {
		return id
	}
	return ""
}

// isControlPlane reports whether the file or the cluster lists a host as a control plane node.
func (o *Observation) isControlPlane(g *goal.Goal, id model.HostID) bool {
	return o.API.Nodes[id].IsControlPlane() || g.Host(id).Node.ControlPlane || slices.Contains(o.API.Masters, id)
}

// repoint explains how to make a workload independent of its fixed server.
func (o *Observation) repoint(g *goal.Goal, w kubeapi.FixedServer, dropped bool) string {
	where := whereSet(w.ConfigMap)
	if !w.HostNetwork {
		return fmt.Sprintf("remove %s and %s %s, so that the pods use the kubernetes Service", kubeapi.ServiceHostVar,
			kubeapi.ServicePortVar, where)
	}
	set := func(server string) string {
		name, port, _ := net.SplitHostPort(server)
		return fmt.Sprintf("set %s=%s and %s=%s %s", kubeapi.ServiceHostVar, name, kubeapi.ServicePortVar, port, where)
	}
	switch endpoint := g.File.Spec.ControlPlaneEndpoint; {
	case g.File.Spec.LoadBalancer.Kind == spec.LocalBalancer:
		return set(net.JoinHostPort(layout.Loopback, g.Layout.APIServer.Port))
	case endpoint == "" || o.controlPlaneAt(g, endpoint) != "":
		return "give the cluster a load-balanced endpoint (controlPlaneEndpoint and loadBalancer), apply that change on its own, then set " +
			kubeapi.ServiceHostVar + " and " + kubeapi.ServicePortVar + " to it " + where
	case o.API.Names[InClusterInfo] == "https://"+endpoint || slices.Contains(o.API.endpoints, endpoint):
		return set(endpoint)
	case dropped:
		return "apply the new endpoint with the old one in formerEndpoints, then " + set(endpoint)
	default:
		return "apply the new endpoint without removing any host, then " + set(endpoint)
	}
}

// addFirst begins the advice to give a fixed client more hosts, which count only once they have joined.
const addFirst = "add any new hosts without removing others, then "

// whereSet says where to change a workload's variable.
func whereSet(configMap string) string {
	if configMap != "" {
		return "in the ConfigMap " + configMap + ", and restart the pods"
	}
	return "in the workload (and in the chart values or manifest that it comes from)"
}

package observe

import (
	"net"
	"net/url"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
)

// certificateRefused are curl's exit codes for a certificate with the wrong name or CA (https://curl.se/libcurl/c/libcurl-errors.html).
var certificateRefused = map[string]bool{"51": true, "60": true}

// clientsOf records the facts about the endpoint and its clients: the API server's certificate, admin.conf, and a kube-proxy pod.
func clientsOf(h *model.Host, g *goal.Goal, id model.HostID, f inspect.Facts) {
	switch {
	case f.Name == "0":
		h.ServesName = model.Is(true)
	case f.Name == "" || certificateRefused[f.Name]:
		h.ServesName = model.Is(false)
	default:
		h.ServesName = model.Unknown[bool]("it did not respond to a request for the endpoint's name (curl: " + f.Name + ")")
	}
	h.AdminServer = model.Is(f.AdminServer(g))
	h.KubeletServer = model.Is("")
	h.ProxyServer = model.Is("")
	if runsProxyPod(g, f) {
		h.ProxyServer = f.Proxy(g.Want.Hosts[id].ProxyServer.Or(""))
	}
}

// behindHTTPProxy returns the clients on a host that are about to switch to the endpoint, and would send its requests to an HTTP proxy.
// They compare NO_PROXY with the name, whatever that resolves to.
func behindHTTPProxy(g *goal.Goal, o *Observation, h *goal.Host, f inspect.Facts) (whys []model.Problem) {
	endpoint := g.File.Spec.ControlPlaneEndpoint
	if !g.File.Spec.LoadBalancer.Ours() {
		return nil
	}
	for _, c := range [][2]string{{"kubelet", f.Server}, {"kube-proxy", o.API.Names[InKubeProxy]}} {
		u, err := url.Parse(c[1])
		if err != nil || u.Host == "" || u.Host == endpoint || c[0] == "kubelet" && !g.MovesKubelet(h, u) {
			continue
		}
		if f.HTTPProxy[c[0]].Covers(endpoint) {
			whys = append(whys, model.Problemf("its %s would send requests for the endpoint to an HTTP proxy", c[0]).
				WithFix("add %s to its NO_PROXY, and restart it", g.File.EndpointHost()))
		}
	}
	return whys
}

// outsideProxy returns kube-proxy's server when the load balancer is external. It is known only if kube-proxy still connects through one
// of quorate's load balancers, or to the previous address of an API server.
func (o *Observation) outsideProxy(g *goal.Goal, f inspect.Facts) model.Known[string] {
	hasLB := f.Up(model.Nginx) || f.Up(model.Balancer)
	for _, p := range f.ProxyPeers {
		host, _, err := net.SplitHostPort(p)
		if err == nil && (hasLB && inspect.Loopback(host) || slices.Contains(o.virtualIPs(g), host) || g.MovedFrom(host) != "") {
			return model.Is(p)
		}
	}
	return model.Unknown[string]("the load balancer is external")
}

// runsProxyPod reports whether a host has a running kubelet that is expected to run kube-proxy.
func runsProxyPod(g *goal.Goal, f inspect.Facts) bool {
	return g.Layout.Origins[model.KubeProxy].Pod() && f.Up(model.Kubelet)
}

// HasUnobservedProxy reports whether some node has a running kubelet, but no observed connection from its kube-proxy pod.
func (o *Observation) HasUnobservedProxy() bool {
	return slices.ContainsFunc(o.Goal.IDs(), func(id model.HostID) bool {
		f, seen := o.Facts[id]
		return seen && f.Err == nil && runsProxyPod(o.Goal, f) && len(f.ProxyPeers) == 0
	})
}

// OlderServer is the placeholder for the server of a kube-proxy that has no connection, and that loaded its configuration before the
// endpoint was set there.
const OlderServer = "the server from its previous configuration"

// proxied completes the facts about the host's kube-proxy.
func (o *Observation) proxied(h *model.Host, g *goal.Goal, id model.HostID, f inspect.Facts) {
	if h.ProxyServer.Or("") != "" && g.File.Spec.LoadBalancer.Kind == spec.ExternalBalancer {
		h.ProxyServer = o.outsideProxy(g, f)
	}
	if o.olderProxy(g, id, f) {
		h.ProxyServer = model.Is(OlderServer)
	}
}

// olderProxy reports whether a host's kube-proxy has no connection, and started before its ConfigMap got the desired server.
func (o *Observation) olderProxy(g *goal.Goal, id model.HostID, f inspect.Facts) bool {
	want, known := g.Want.Published.KubeProxy.Get()
	return known && o.API.Names[InKubeProxy] == want && len(f.ProxyPeers) == 0 &&
		slices.ContainsFunc(o.API.Proxies, func(p kubeapi.Reader) bool { return p.Node == string(id) && p.Older })
}

// Configured lists the clients that are configured to use an endpoint (host:port), whether or not they are connected to it now.
func (o *Observation) Configured(endpoint string) (users []string) {
	is := func(server string) bool {
		return strings.TrimPrefix(strings.TrimSuffix(server, "/"), "https://") == endpoint
	}
	for _, id := range o.IDs() {
		f := o.Facts[id]
		if f.Err != nil {
			continue
		}
		if is(f.Server) {
			users = append(users, "the kubelet on "+string(id))
		}
		if is(f.AdminServer(o.Goal)) {
			users = append(users, "admin.conf on "+string(id))
		}
		if h := o.Have.Hosts[id]; h.ProxyServer.Is(OlderServer) {
			users = append(users, "possibly kube-proxy on "+string(id)+", which is running with an older configuration")
		}
	}
	for _, doc := range []string{InClusterInfo, InKubeProxy, InKubeadmConfig} {
		if is(o.API.Names[doc]) {
			users = append(users, "the ConfigMap "+doc)
		}
	}
	return users
}

// The ConfigMaps that contain a server.
const (
	InClusterInfo   = "cluster-info"
	InKubeProxy     = "kube-proxy"
	InKubeadmConfig = "kubeadm-config"

	ProxyKey = "kubeconfig.conf" // the key in kube-proxy's ConfigMap
)

// published returns the servers in the ConfigMaps.
func (v APIView) published(created model.Known[bool]) model.Published {
	of := func(name string) model.Known[string] {
		server, read := v.Names[name]
		switch {
		case v.Err == nil && read:
			return model.Is(server)
		case created.Is(false):
			return model.Is("")
		}
		return model.Unknown[string]("no API server responds")
	}
	return model.Published{ClusterInfo: of(InClusterInfo), KubeProxy: of(InKubeProxy), KubeadmConfig: of(InKubeadmConfig),
		OldCAs: v.Err == nil && v.OldCAs}
}

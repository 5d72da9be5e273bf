package podnetwork

import (
	"cmp"
	"context"
	"net/netip"
	"slices"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	discovery "k8s.io/api/discovery/v1"
	networking "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/lists"
)

// objects holds the API objects that the check needs.
type objects struct {
	nodes    []corev1.Node
	pods     []corev1.Pod
	services []corev1.Service
	policies []networking.NetworkPolicy
	// endpointSlices includes the slices of the kubernetes Service and of cluster DNS.
	endpointSlices []discovery.EndpointSlice
	// pluginPolicies are the policies that only the network plugin can evaluate.
	pluginPolicies []pluginPolicy
	sandboxErrors  []corev1.Event // events of pods that are still waiting for an address
	hadUpstream    bool           // cluster DNS is known to have received responses from an upstream server
}

func (c Cluster) read(ctx context.Context) (*objects, error) {
	get, pods := c.API.Raw, c.Pods
	if pods == nil {
		pods = kubeapi.ListPodsOnce(ctx, get, "")
	}

	o := &objects{}
	var g errgroup.Group
	g.Go(func() error { return list(ctx, get, "/api/v1/nodes", &o.nodes) })
	g.Go(func() (err error) { o.pods, err = pods(); return err })
	g.Go(func() error { return list(ctx, get, "/api/v1/services", &o.services) })
	g.Go(func() error { return list(ctx, get, "/apis/networking.k8s.io/v1/networkpolicies", &o.policies) })
	g.Go(func() (err error) { o.endpointSlices, err = readEndpointSlices(ctx, get); return err })
	return o, g.Wait()
}

func list[T any](ctx context.Context, get kubeapi.Getter, collection string, into *[]T) (err error) {
	*into, err = kubeapi.List[T](ctx, get, collection, nil, nil)
	return err
}

func (o *objects) node(id model.HostID) (corev1.Node, bool) {
	return lists.Find(o.nodes, func(n corev1.Node) bool { return n.Name == string(id) })
}

func (o *objects) service(namespace, name string) corev1.Service {
	s, _ := lists.Find(o.services, func(s corev1.Service) bool { return s.Namespace == namespace && s.Name == name })
	return s
}

// apiService returns the cluster IP of the kubernetes Service.
func (o *objects) apiService() netip.Addr {
	return clusterIP(o.service(metav1.NamespaceDefault, apiName))
}

func (o *objects) dnsService() (corev1.Service, bool) { return kubeapi.DNSService(o.services) }

func hasNodePort(s corev1.Service) bool {
	return slices.ContainsFunc(s.Spec.Ports, func(p corev1.ServicePort) bool { return p.NodePort != 0 })
}

func clusterIP(s corev1.Service) netip.Addr {
	a, _ := netip.ParseAddr(s.Spec.ClusterIP) // a headless Service has none
	return a
}

func (o *objects) isService(a netip.Addr) bool {
	return slices.ContainsFunc(o.services, func(s corev1.Service) bool { return slices.Contains(kubeapi.ClusterIPs(s), a.String()) })
}

func (o *objects) dnsPods() []corev1.Pod {
	s, _ := o.dnsService()
	return lists.Where(o.pods, func(p corev1.Pod) bool {
		return len(s.Spec.Selector) > 0 && p.Namespace == s.Namespace && labels.SelectorFromSet(s.Spec.Selector).Matches(labels.Set(p.Labels))
	})
}

func (o *objects) isDNSPod(p corev1.Pod) bool {
	return slices.ContainsFunc(o.dnsPods(), func(dns corev1.Pod) bool { return dns.Name == p.Name && dns.Namespace == p.Namespace })
}

// cannotTestDNS reports whether a node's requests come from a DNS pod that cannot reach itself through its Service. Other pods still can.
func (o *objects) cannotTestDNS(n *node) bool {
	return n.pod != nil && n.settings.Text("hairpin") == "off" && o.isDNSPod(*n.pod)
}

// hasPluginPods reports whether pods set up the pod network, so that it extends to new nodes automatically.
func (o *objects) hasPluginPods() bool {
	return slices.ContainsFunc(o.pods, kubeapi.IsNetworkPlugin)
}

// running returns a node's running pods that have an address on the pod network.
func (o *objects) running(id model.HostID) []corev1.Pod {
	return lists.Where(o.pods, func(p corev1.Pod) bool {
		return p.Spec.NodeName == string(id) && !p.Spec.HostNetwork && p.Status.Phase == corev1.PodRunning && p.Status.PodIP != "" &&
			p.DeletionTimestamp == nil && !IsTestPod(p)
	})
}

// sources returns up to three running pods to send requests from. It prefers pods that also accept requests, and then those in
// kube-system, which rarely have a sidecar that intercepts connections. It skips pods with a runtime class, whose network stack may be in
// a virtual machine.
func (o *objects) sources(id model.HostID) []corev1.Pod {
	all := lists.Where(o.running(id), func(p corev1.Pod) bool {
		return p.Spec.RuntimeClassName == nil && o.restriction(p, networking.PolicyTypeEgress) == ""
	})
	rank := func(p corev1.Pod) int {
		return 2*model.Ordinal(o.restriction(p, networking.PolicyTypeIngress) != "") + model.Ordinal(p.Namespace != metav1.NamespaceSystem)
	}
	slices.SortStableFunc(all, func(a, b corev1.Pod) int { return rank(a) - rank(b) })
	return all[:min(len(all), 3)]
}

// restriction names a NetworkPolicy that restricts a pod's traffic in one direction, unless another one allows all of it.
func (o *objects) restriction(p corev1.Pod, direction networking.PolicyType) (name string) {
	for _, policy := range o.policies {
		selector, err := metav1.LabelSelectorAsSelector(&policy.Spec.PodSelector)
		if err != nil || policy.Namespace != p.Namespace || !selector.Matches(labels.Set(p.Labels)) ||
			!slices.Contains(policy.Spec.PolicyTypes, direction) {
			continue
		}
		open := slices.ContainsFunc(policy.Spec.Egress, func(r networking.NetworkPolicyEgressRule) bool { return len(r.To)+len(r.Ports) == 0 })
		if direction == networking.PolicyTypeIngress {
			open = slices.ContainsFunc(policy.Spec.Ingress, func(r networking.NetworkPolicyIngressRule) bool {
				return len(r.From)+len(r.Ports) == 0
			})
		}
		if open {
			return ""
		}
		name = cmp.Or(name, "the NetworkPolicy "+policy.Namespace+"/"+policy.Name)
	}
	return name
}

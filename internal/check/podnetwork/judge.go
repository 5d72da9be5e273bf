package podnetwork

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networking "k8s.io/api/networking/v1"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/lists"
)

// judge turns the results of all nodes' requests into findings.
type judge struct {
	seen *observe.Observation
	*objects
	tested []*node
}

func (j judge) node(n *node) Result {
	r := Result{Node: n.id}
	if n.err != nil {
		r.unreachable = errors.Is(n.err, host.ErrUnreachable)
		r.Unknown = []string{"pod networking: " + host.Reason(n.err, string(n.id))}
		return r
	}
	j.addresses(n, &r)
	if e, found := lists.Find(j.sandboxErrors, func(e corev1.Event) bool { return e.Source.Host == string(n.id) }); found {
		r.add(finding.Error, j.startFix(n.id, e.Message), "the pod %s/%s cannot start: %s",
			e.InvolvedObject.Namespace, e.InvolvedObject.Name, e.Message)
	}
	j.kernel(n, &r)
	j.nameServers(n, &r)
	j.failures(n, &r)
	j.unreached(n, &r)
	if large := lists.Where(n.requests, func(q request) bool { return q.dropsLarge }); len(large) > 0 {
		r.add(finding.Warning, "lower the pods' MTU to what the network between the nodes carries, and do not filter ICMP",
			"small packets from pods reach %s, but packets close to the MTU of %d bytes are lost", large[0].what, n.mtu())
	}
	if n.kubeletErr != nil {
		r.add(finding.Warning,
			"check that the kubelet is running, that the control plane nodes reach its port, and the certificates on both sides",
			"the API server could not query the kubelet, which kubectl logs and exec depend on: %v", n.kubeletErr)
	}
	if n.logFailure != "" {
		r.add(finding.Warning, "recreate the node's pods if their log files were deleted; otherwise check the kubelet's log", "%s", n.logFailure)
	}
	j.omissions(n, &r)
	j.externalNames(n, &r)
	return r
}

// ranges returns the CIDRs that the node's pods must get their addresses from, or nil if the plugin has its own IPAM.
func (j judge) ranges(n *node) []netip.Prefix {
	switch g := j.seen.Goal; {
	case g.Bridged():
		return spec.Ranges(g.Host(n.id).Node.PodCIDR + "," + g.Host(n.id).Node.SecondPodCIDR)
	case n.usesPlugin("flannel") && n.object.Annotations["flannel.alpha.coreos.com/kube-subnet-manager"] == "true":
		return spec.Ranges(cmp.Or(strings.Join(n.object.Spec.PodCIDRs, ","), n.object.Spec.PodCIDR))
	}
	return nil
}

func (j judge) addresses(n *node, r *Result) {
	fix := "delete the bridge cni0 and any files of an earlier pod network in " + j.seen.Goal.Layout.CNI.Conf +
		", then recreate the node's pods, starting with the network plugin's"
	for _, want := range j.ranges(n) {
		outside := func(a netip.Addr) bool { return a.Is6() == want.Addr().Is6() && !want.Contains(a) }
		all := slices.Concat(n.addresses, parseAddresses(n.settings.Text("bridge")))
		if !n.fresh {
			all = slices.Concat(append(lists.Map(j.running(n.id), podAddresses), all)...)
		}
		if a, found := lists.Find(all, outside); found {
			r.add(finding.Error, fix, "the pod network uses the address %s, which is outside the node's range %s", a, want)
			r.permanent = true
		} else if n.fresh && n.pod != nil && j.seen.Goal.Bridged() && !n.hasFamily(want.Addr()) {
			r.add(finding.Error, fix, "a new pod got no address from the node's range %s", want)
		}
	}
}

func (j judge) kernel(n *node, r *Result) {
	var needed []string
	for _, pods := range spec.Ranges(j.seen.Goal.File.Spec.Network.PodCIDR) {
		if key := "net.ipv4.ip_forward"; n.hasFamily(pods.Addr()) {
			if pods.Addr().Is6() {
				key = "net.ipv6.conf.all.forwarding"
			}
			needed = append(needed, key)
		}
	}
	if !n.failed() && n.pod != nil { // the plugin works without them
		needed = nil
	}
	const bridgeFilter = "net.bridge.bridge-nf-call-iptables"
	off := func(key string) bool { return n.settings.Text(strings.ReplaceAll(key, ".", "/")) == "0" }
	fix := func(key string) string {
		return "run `sysctl -w " + key + "=1`, and correct any sysctl configuration file that turns it off"
	}
	switch bridge := parseAddresses(n.settings.Text("bridge")); {
	case n.failed() && len(bridge) > 0:
		needed = append(needed, bridgeFilter)
	// Requests do not detect this unless a DNS pod runs on the same node. An unmanaged plugin may implement Services without netfilter.
	case off(bridgeFilter) && slices.ContainsFunc(bridge, netip.Addr.Is4) && j.seen.Goal.File.Spec.Network.CNI != spec.CNINone:
		r.add(finding.Warning, fix(bridgeFilter), "%s is 0, but pods need it to reach pods on the same node through a Service", bridgeFilter)
	}
	for _, key := range lists.Where(needed, off) {
		r.add(finding.Error, fix(key), "%s is 0, but pod traffic needs it", key)
	}
}

func (j judge) nameServers(n *node, r *Result) {
	s, exists := j.dnsService()
	fix := fmt.Sprintf("set the kubelet's clusterDNS to %s (spec.kubeletConfiguration), then recreate the node's pods", s.Spec.ClusterIP)
	if n.noResolver && exists {
		r.add(finding.Error, fix, "the kubelet gives pods no cluster DNS server")
		r.permanent = true
	}
	for _, q := range n.requests {
		a := q.to.Addr()
		inRange := slices.ContainsFunc(spec.Ranges(j.seen.Goal.File.Spec.Network.ServiceCIDR), func(p netip.Prefix) bool { return p.Contains(a) })
		switch {
		case q.kind != toDNS || q.failure == "" || q.endpoint != nil || j.isService(a):
		case !exists && inRange:
			r.add(finding.Warning, "install cluster DNS, or restore its Service", "pods get the name server %s, but there is no DNS Service", a)
		case inRange:
			r.add(finding.Error, fix+"; or give the Service that address", "pods get the name server %s, but the Service %s/%s has the address %s",
				a, s.Namespace, s.Name, s.Spec.ClusterIP)
			r.permanent = true
		}
	}
}

const fixStart = "check the logs of the kubelet, the container runtime and the network plugin on this node"

var fixes = map[string]string{
	toPeer: "check the routes and firewalls between the nodes, and the network plugin's pod on this node",
	toAPI:  "check the log of kube-proxy on this node, the API server address that it uses, and the node's firewall",
	toDNS:  "check the DNS pods and their logs, any DNS cache on this node, and the kubelet's clusterDNS and clusterDomain",
}

// failures reports a node's failed requests, each according to its likely cause.
func (j judge) failures(n *node, r *Result) {
	failed := lists.Where(n.requests, func(q request) bool { return q.failure != "" && !j.peersFault(n, q) })
	has := func(kind string) bool {
		return slices.ContainsFunc(failed, func(q request) bool { return q.kind == kind })
	}
	level, fix, source := finding.Error, fixes[toDNS], "pods"
	if has(toPeer) {
		fix = fixes[toPeer]
	} else if has(toAPI) {
		fix = fixes[toAPI]
	}
	// If a Service fails along with one of its endpoints, that does not point to kube-proxy.
	if q, found := lists.Find(failed, func(q request) bool { return q.endpoint != nil }); found && !has(toPeer) {
		fix = j.endpointFix(q)
	}
	remote := has(toPeer) || slices.ContainsFunc(failed, func(q request) bool { return q.endpoint != nil && q.endpoint.node != n.id })
	if n.pod == nil {
		source = "pods on the host network"
	}
	if _, hasDNS := j.dnsService(); j.manual() && (remote || !hasDNS) {
		level = finding.Warning
		if !hasDNS || slices.ContainsFunc(failed, request.mayLackRoute) {
			fix = "quorate does not manage this pod network; add any routes and Service proxy that the node needs"
		}
	}

	first := len(r.Problems)
	var certain []request
	describe := func(q request) string { return fmt.Sprintf("%s (%s)", q.what, q.failure) }
	for _, q := range failed {
		what := describe(q)
		usesDNSPods := q.kind == toService || q.kind == toDNS
		switch policy := j.policyFor(n, q); {
		case n.pod == nil && q.kind != toPeer && q.endpoint == nil && q.failure == "network is unreachable":
			r.Skipped = lists.Add(r.Skipped, "Services, because the host itself has no route to them")
		case usesDNSPods && !j.dnsScheduled():
			r.add(finding.Warning, "make sure that cluster DNS is installed and has a node to run on",
				"%s cannot reach %s, and no DNS pod is scheduled on a working node", source, what)
			r.lost(q)
		case usesDNSPods && !slices.ContainsFunc(j.dnsPods(), func(p corev1.Pod) bool { return kubeapi.PodReady(&p) }):
			r.add(level, fix, "%s cannot reach %s, and no DNS pod is ready", source, what)
			q.noDNSPod = true
			r.lost(q)
		case policy != "" && n.pod == nil:
			r.Skipped = append(r.Skipped, fmt.Sprintf("%s, because %s may block requests from the host", q.what, policy))
		case policy != "":
			r.Unknown = append(r.Unknown, fmt.Sprintf("%s: the request failed (%s), possibly because of %s", q.what, q.failure, policy))
		default:
			certain = append(certain, q)
		}
	}
	if len(certain) > 0 {
		r.add(level, fix, "%s cannot reach %s", source, strings.Join(lists.Map(certain, describe), ", "))
		r.lost(certain...)
	}

	// DNS pods need the API to become ready, so its failure comes before theirs.
	if slices.ContainsFunc(certain, func(q request) bool { return q.kind == toAPI }) {
		last := len(r.Problems) - 1
		r.Problems = slices.Concat(r.Problems[:first], r.Problems[last:], r.Problems[first:last])
	}
}

// mayLackRoute reports whether a missing route can explain a failure. A refusal comes from the destination or from a firewall.
func (q request) mayLackRoute() bool { return q.failure != "connection refused" }

// manual reports whether the pod network was set up by hand, in which case the operator must add its routes.
func (j judge) manual() bool {
	return j.seen.Goal.File.Spec.Network.CNI == spec.CNINone && !j.hasPluginPods()
}

func (j judge) dnsScheduled() bool {
	return slices.ContainsFunc(j.dnsPods(), func(p corev1.Pod) bool {
		n, _ := j.objects.node(model.HostID(p.Spec.NodeName))
		return kubeapi.StatusOf(n).Ready && j.seen.Facts[model.HostID(n.Name)].Err == nil
	})
}

// policyFor names a policy that may block a request. Sources and peers are chosen so that no NetworkPolicy restricts them.
func (j judge) policyFor(n *node, q request) (name string) {
	if q.kind == toService || q.kind == toDNS && (q.endpoint != nil || j.isService(q.to.Addr())) {
		for _, p := range j.dnsPods() {
			name = cmp.Or(name, j.restriction(p, networking.PolicyTypeIngress))
		}
	}
	return cmp.Or(name, j.pluginPolicyFor(n, q))
}

// peersFault reports whether a request failed because of its destination: no node reaches that peer, while the sender has working
// connections.
func (j judge) peersFault(n *node, q request) bool {
	if q.peer == nil || j.pluginPolicyFor(n, q) != "" {
		return false
	}
	works := false
	for _, from := range j.tested {
		for _, other := range from.requests {
			if other.peer == nil || other.failure != "" || other.to.Addr().Is6() != q.to.Addr().Is6() {
				continue
			}
			if other.peer == q.peer {
				return false
			}
			works = works || from == n || other.peer == n
		}
	}
	return works
}

// unreached reports the other nodes' failed requests that peersFault blames on this node.
func (j judge) unreached(n *node, r *Result) {
	var from []model.HostID
	for _, other := range j.tested {
		if slices.ContainsFunc(other.requests, func(q request) bool { return q.peer == n && q.failure != "" && j.peersFault(other, q) }) {
			from = append(from, other.id)
		}
	}
	level := finding.Error
	if j.manual() {
		level = finding.Warning
	}
	if len(from) > 0 {
		r.add(level, fixes[toPeer], "its pods cannot be reached from %s", model.Join(from, ", "))
		r.addLoss(Loss{Inbound: true})
	}
}

func (j judge) omissions(n *node, r *Result) {
	switch {
	case n.fresh && n.pod == nil: // Verify reports the reason
		return
	case n.pod == nil && len(n.candidates) > 0:
		r.Unknown = append(r.Unknown, "the pod network, because no process of the node's pods was found; only the host's network was tested")
	case n.pod == nil && len(j.running(n.id)) > 0:
		r.Skipped = append(r.Skipped, "the pod network, because a NetworkPolicy or a runtime class restricts every pod that uses it; "+
			"only the host's network was tested")
	case n.pod == nil:
		r.Skipped = append(r.Skipped, "the pod network, because no running pod uses it; only the host's network was tested")
	}
	if len(n.resolvers) == 0 && n.noResolver && !r.Failed() {
		r.Skipped = append(r.Skipped, "cluster DNS, because the cluster has none")
	} else if len(n.resolvers) == 0 && !n.noResolver {
		r.Skipped = append(r.Skipped, "cluster DNS, because the kubelet's settings could not be read")
	}
	if j.cannotTestDNS(n) {
		r.Skipped = append(r.Skipped, "the DNS Service, because the pod that was tested is one of its own, and hairpin mode is off")
	}
	// A connection would reach the user's application, and a firewall may block it on purpose.
	if n.thorough && slices.ContainsFunc(j.services, hasNodePort) {
		r.Skipped = append(r.Skipped, "node ports, because doctor does not connect to applications; test them from outside the cluster")
	}
	if len(j.nodes) > 1 && !slices.ContainsFunc(n.requests, func(q request) bool {
		return q.peer != nil && (q.failure == "" || !j.peersFault(n, q))
	}) {
		r.Skipped = append(r.Skipped, noPeer)
	}
}

const noPeer = "traffic to other nodes, because none of them has a working pod to test with"

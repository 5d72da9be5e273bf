package podnetwork

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/lists"
)

//go:embed locate.sh
var locateText string

// startTries is how many times a host polls for a new pod, over 5 seconds, before the API is queried for the cause of the delay.
const startTries = 25

// node is a Ready node under test.
type node struct {
	id         model.HostID
	object     corev1.Node
	candidates []corev1.Pod
	fresh      bool // its one candidate is a test pod

	err       error       // the host could not be queried
	settings  host.Reply  // the output of locate.sh
	pod       *corev1.Pod // the source of requests, or nil for the host network
	addresses []netip.Addr

	resolvers  []resolver // the pod's own, and the one that the kubelet gives to new pods
	noResolver bool       // the kubelet is known to give pods no cluster DNS
	kubeletErr error
	requests   []request

	thorough   bool   // also test external names and logs, which no change to the cluster file can repair
	resolvConf string // the file from which the kubelet takes search domains
	upstream   upstream
	logFailure string
}

// resolver is a pod's first name server, and the cluster domain in its search list.
type resolver struct {
	address netip.Addr
	domain  string
}

// locate finds a pod to send requests from, and the DNS settings of pods on the node.
func (c Cluster) locate(ctx context.Context, n *node) {
	args := []string{strconv.Itoa(model.Ordinal(n.fresh) * startTries)}
	n.settings, n.err = host.Inspect(ctx, c.Hosts[n.id], host.Script{What: "find a pod's network namespace",
		Text: c.Seen.Goal.LayoutOn(n.id).Script(locateText), Args: append(args, lists.Map(n.candidates, cgroup)...)})
	if tool := n.settings.Text("missing"); tool != "" {
		n.err = fmt.Errorf("%s is not installed", tool)
	}
	if n.err != nil {
		return
	}
	if p, found := lists.Find(n.candidates, func(p corev1.Pod) bool { return cgroup(p) == n.settings.Text("cgroup") }); found {
		n.pod, n.addresses = &p, podAddresses(p)
		if n.fresh { // the API reports them a second later
			n.addresses = parseAddresses(n.settings.Text("addresses"))
		}
	}
	text := n.settings.Text("resolv")
	if r, ok := parseResolver(text); ok && n.pod != nil && n.pod.Spec.DNSPolicy == corev1.DNSClusterFirst {
		n.resolvers = []resolver{r}
	}
	if n.fresh && n.pod == nil {
		return
	}
	n.noResolver = n.fresh && text != "" && len(n.resolvers) == 0
	n.kubeletErr = c.askKubelet(ctx, n)
}

// cgroup returns a pattern for the name of a pod's cgroup. The systemd driver replaces dashes with underscores, and a static pod has a
// different UID in the kubelet than in the API.
func cgroup(p corev1.Pod) string {
	return "pod" + strings.ReplaceAll(cmp.Or(p.Annotations[kubeapi.MirrorPodKey], string(p.UID)), "-", ".")
}

// askKubelet reads the kubelet's effective DNS settings from /configz.
func (c Cluster) askKubelet(ctx context.Context, n *node) error {
	live, err := kubeapi.ReadKubeletDNS(ctx, c.API.Raw, string(n.id))
	if live == nil {
		return err
	}
	n.resolvConf = live.ResolvConf
	servers := parseAddresses(strings.Join(live.ClusterDNS, " "))
	if n.noResolver = len(servers) == 0; !n.noResolver {
		domain := cmp.Or(strings.TrimSuffix(live.ClusterDomain, "."), c.Seen.Goal.File.Spec.Network.DNSDomain)
		n.resolvers = lists.Add(n.resolvers, resolver{servers[0], domain})
	}
	return nil
}

// parseResolver parses a resolv.conf, and reports whether it is configured for cluster DNS.
func parseResolver(text string) (r resolver, ok bool) {
	for line := range strings.Lines(text) {
		switch words := strings.Fields(line); {
		case len(words) < 2:
		case words[0] == "nameserver" && !r.address.IsValid():
			r.address, _ = netip.ParseAddr(words[1])
		case words[0] == "search" && len(words) > 2 && strings.HasPrefix(words[2], "svc."):
			r.domain = strings.TrimSuffix(strings.TrimPrefix(words[2], "svc."), ".")
		}
	}
	return r, r.address.IsValid() && r.address.Zone() == "" && r.domain != ""
}

// parseAddresses reads addresses, with or without a prefix length, and skips anything else.
func parseAddresses(text string) (all []netip.Addr) {
	for word := range strings.FieldsSeq(text) {
		word, _, _ = strings.Cut(word, "/")
		if a, err := netip.ParseAddr(word); err == nil && a.Zone() == "" {
			all = append(all, a)
		}
	}
	return all
}

func podAddresses(p corev1.Pod) []netip.Addr {
	all := strings.Join(lists.Map(p.Status.PodIPs, func(ip corev1.PodIP) string { return ip.IP }), " ")
	return parseAddresses(cmp.Or(all, p.Status.PodIP)) // servers without dual-stack support have only the latter
}

// hasFamily reports whether the source of requests has an address in the same IP family as other.
func (n *node) hasFamily(other netip.Addr) bool {
	own := n.addresses
	if n.pod == nil {
		own = parseAddresses(kubeapi.StatusOf(n.object).Address)
	}
	return slices.ContainsFunc(own, func(a netip.Addr) bool { return a.Is6() == other.Is6() })
}

// mtu returns the MTU of the pod's interface, or 0 without a pod.
func (n *node) mtu() int {
	mtu, _ := strconv.Atoi(n.settings.Text("mtu"))
	return mtu
}

func (n *node) usesPlugin(name string) bool {
	return strings.Contains(n.settings.Text("cni"), strconv.Quote(name))
}

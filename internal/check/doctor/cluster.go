package doctor

import (
	"crypto/x509"
	"maps"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/lists"
)

func (s *Seen) nodes() []model.HostID { return slices.Sorted(maps.Keys(s.API.Nodes)) }

func (s *Seen) addresses(found say) {
	const fix = "set the kubelet's --node-ip to the host's own address on the cluster network"
	having := map[string][]model.HostID{}
	for _, id := range s.nodes() {
		having[s.API.Nodes[id].Address] = append(having[s.API.Nodes[id].Address], id)
	}
	for _, id := range s.nodes() {
		switch is, want := s.API.Nodes[id].Address, s.Goal.Host(id).Node.Address; {
		case is == "":
			found(id, fix, "the node has no InternalIP")
		case len(having[is]) > 1:
			if having[is][0] == id {
				found("", fix+"; delete any node that no longer exists", "the nodes %s share the address %s", model.Join(having[is], ", "), is)
			}
		case want != "" && is != want:
			fix := fix
			if s.Have.Hosts[id].Move.Active() {
				fix = applyAddress(want)
			}
			found(id, fix, "the node has the address %s, but the cluster file says %s", is, want)
		}
	}
}

func (s *Seen) plugins(found record) {
	fix := "install a network plugin; if one is installed, check why its pod has not written a CNI configuration on this host"
	report := found.manual
	if s.Goal.Bridged() {
		fix = runApply
		report = found.byApply
	}
	for _, id := range s.nodes() {
		if n := s.API.Nodes[id]; !n.Ready && n.Why == kubeapi.NoPlugin {
			report(id, fix, "no network plugin is configured, so the node is NotReady and no pods are scheduled on it")
		}
	}
}

func (s *Seen) podNetwork(found record) {
	for _, r := range s.network {
		for _, f := range r.Problems {
			found(finding.Finding{Host: string(r.Node), Problem: f.Problem, Fix: f.Fix, Details: f.Details})
		}
	}
}

const loopSign = "plugin/loop: Loop"

func (s *Seen) dnsLoop(found say) {
	for _, p := range s.pods {
		if strings.Contains(s.podLogs[p.Name], loopSign) {
			found(model.HostID(p.Spec.NodeName), "point the kubelet's resolvConf to a file with real name servers and no loopback address, or "+
				"fix the forward plugin in the Corefile; then run `kubectl -n kube-system delete pod "+p.Name+"`",
				"%s forwards DNS queries to itself and exits", p.Name)
		}
	}
}

func isOrdinary(p corev1.Pod) bool {
	return !kubeapi.IsKubeProxy(p) && !kubeapi.IsNetworkPlugin(p) && !kubeapi.IsDNS(p)
}

// failingPods returns the check for one kind of pod.
func failingPods(is func(corev1.Pod) bool) func(*Seen, say) {
	return func(s *Seen, found say) {
		for _, p := range s.pods {
			if _, word := failing(p); word != "" && is(p) && !strings.Contains(s.podLogs[p.Name], loopSign) {
				found(model.HostID(p.Spec.NodeName), "look for the cause with `kubectl -n "+p.Namespace+" describe pod "+p.Name+"`",
					"the pod %s is in state %s", p.Name,
					strings.TrimSuffix(word+": "+fatalLine(s.podLogs[p.Name]), ": "))
			}
		}
	}
}

func (s *Seen) deadWebhooks(found say) {
	active := lists.Where(s.webhooks, func(w kubeapi.Webhook) bool { return w.HasRules })
	sameConfiguration := func(a, b kubeapi.Webhook) bool { return a.Kind == b.Kind && a.Configuration == b.Configuration }
	for _, w := range slices.CompactFunc(active, sameConfiguration) {
		found("", w.Fix(), "%s", w.Problem())
	}
}

// hostPort returns a host port that the network plugin must open for a pod, or 0.
func hostPort(p corev1.Pod) int32 {
	for _, c := range p.Spec.Containers {
		for _, port := range c.Ports {
			if port.HostPort != 0 && !p.Spec.HostNetwork {
				return port.HostPort
			}
		}
	}
	return 0
}

// portless matches the plugins that rely on portmap for host ports. Other plugins may open them on their own.
var portless = regexp.MustCompile(`"(bridge|ptp|flannel)"`)

func (s *Seen) hostPorts(found say) {
	for _, id := range s.LoggedIn() {
		file, plugins, _ := strings.Cut(s.hosts[id].Text("cni"), "\n")
		i := slices.IndexFunc(s.pods, func(p corev1.Pod) bool { return p.Spec.NodeName == string(id) && hostPort(p) != 0 })
		if i >= 0 && portless.MatchString(plugins) && !strings.Contains(plugins, `"portmap"`) {
			found(id, "add the portmap plugin with the portMappings capability, then recreate the pod",
				"the pod %s/%s uses hostPort %d, but %s does not include the portmap plugin", s.pods[i].Namespace, s.pods[i].Name,
				hostPort(s.pods[i]), file)
		}
	}
}

func (s *Seen) hairpins(found say) {
	for _, id := range s.LoggedIn() {
		if s.hosts[id].Text("hairpin") != "" {
			found(id, `set "hairpinMode": true in the network plugin's configuration, then recreate the pods`,
				"hairpin mode is off on ports of the bridge cni0, so their pods cannot reach themselves through a Service")
		}
	}
}

func (s *Seen) masquerading(found say) {
	for _, id := range s.LoggedIn() {
		if table, _, _ := strings.Cut(s.hosts[id].Text("masquerade"), "\n"); table != "" && s.Goal.Bridged() {
			found(id, "run `systemctl reload-or-restart "+s.Goal.LayoutOn(id).Unit(model.PodNetwork)+"`, and find out what flushes nftables",
				"the rule in the nftables table %s is gone, so traffic from pods to addresses outside the cluster is not masqueraded", table)
		}
	}
}

// oldKubeconfig checks that kubectl's current context on this machine trusts the cluster's CA, if it points to this cluster.
func (s *Seen) oldKubeconfig(found say) {
	k := s.kubeconfig
	if k == nil || s.Shared == nil || k.Contexts[k.CurrentContext] == nil || k.Clusters[k.Contexts[k.CurrentContext].Cluster] == nil {
		return
	}
	to := k.Clusters[k.Contexts[k.CurrentContext].Cluster]
	u, err := url.Parse(to.Server)
	if err != nil || u.Host != s.Goal.Base.Endpoint() && !s.Goal.Host(s.HostAt(u.Host)).Node.ControlPlane {
		return
	}
	trusted, roots := to.CertificateAuthorityData, x509.NewCertPool()
	if to.CertificateAuthority != "" {
		trusted, _ = os.ReadFile(to.CertificateAuthority) // kubectl reports an unreadable file
	}
	ca, err := pki.First(s.Shared.CA.Cert)
	if err != nil || !roots.AppendCertsFromPEM(trusted) {
		return
	}
	if _, err := ca.Verify(x509.VerifyOptions{Roots: roots, CurrentTime: ca.NotBefore}); err != nil {
		found("", "get a new kubeconfig with `quorate kubeconfig --merge`; or fix KUBECONFIG",
			"%s on this machine trusts a different CA for %s (x509: certificate signed by unknown authority)", to.LocationOfOrigin, to.Server)
	}
}

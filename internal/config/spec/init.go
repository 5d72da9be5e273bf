package spec

import (
	"cmp"
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/internal/config/release"
)

// Init returns a commented starter file for the named cluster. Without hosts, it lists three control plane nodes and a worker at example
// addresses.
func Init(name string, hosts ...Host) []byte { return InitVersion(name, release.Default, hosts...) }

// InitVersion is Init for a version of Kubernetes; a minor version means its newest known patch. The file names maintained
// versions of etcd, containerd and runc, because the defaults of a minor version never change.
func InitVersion(name, version string, hosts ...Host) []byte {
	version = "v" + strings.TrimPrefix(version, "v")
	if version == "v"+release.Series(version) {
		version = cmp.Or(release.NewestReleased("kubernetes", version), version)
	}
	set := release.Set(version)
	if set == nil { // validation reports the version
		set = release.Set(release.Default)
	}
	newest := func(component string) string {
		return cmp.Or(release.Recommended(component), release.Newest(component, set[component]), set[component])
	}
	if len(hosts) == 0 {
		for i, a := range []string{"10.0.0.11", "10.0.0.12", "10.0.0.13"} {
			hosts = append(hosts, Host{Name: fmt.Sprintf("cp%d", i+1), Address: a, Roles: []string{RoleControlPlane}})
		}
		hosts = append(hosts, Host{Name: "w1", Address: "10.0.0.21", Roles: []string{RoleWorker}})
	}
	var list strings.Builder
	for _, h := range hosts {
		list.WriteString("    - " + flow(h) + "\n")
	}
	return fmt.Appendf(nil, starter, flow(name), flow(version), name, list.String(), ranges(hosts), newest("etcd"), newest("containerd"),
		newest("runc"))
}

// ranges returns the starter file's network section. It is commented out unless a host's address is in a default range.
func ranges(hosts []Host) string {
	apart := func(usual string, others ...string) string {
		for _, cidr := range append([]string{usual}, others...) {
			p := netip.MustParsePrefix(cidr)
			if !slices.ContainsFunc(hosts, func(h Host) bool { a, err := netip.ParseAddr(h.Address); return err == nil && p.Contains(a) }) {
				return cidr
			}
		}
		return usual
	}
	const pods, services = "10.244.0.0/16", "10.96.0.0/12"
	p, s := apart(pods, "172.30.0.0/16", "192.168.0.0/16"), apart(services, "172.20.0.0/16", "10.32.0.0/16")
	lead := "  # "
	if p != pods || s != services {
		lead = "  "
	}
	if onIPv6(hosts) {
		p, s = pods6, services6
	}
	return fmt.Sprintf("%[1]snetwork:\n%[1]s  podCIDR: %-21[2]s # must not contain any host's address\n%[1]s  serviceCIDR: "+
		"%-17[3]s # same here", lead, p, s)
}

// flow returns v as single-line YAML.
func flow(v any) string {
	n := toNode(reflect.ValueOf(v))
	n.Style = yaml.FlowStyle
	out, err := yaml.Marshal(n)
	if err != nil {
		return fmt.Sprintf("%q", fmt.Sprint(v)) // a string that YAML cannot represent; Parse reports it
	}
	return strings.TrimSpace(string(out))
}

const starter = `# A quorate cluster file. Preview changes with quorate plan; make them with quorate apply.
# Commented keys show their defaults; quorate schema prints a JSON Schema of all keys.
apiVersion: quorate.dev/v1alpha1
kind: Cluster
metadata:
  name: %[1]s
spec:
  kubernetes:
    version: %[2]s

  # The newest patch releases that quorate knew when it wrote this file; quorate status reports
  # newer ones. Components that are listed here keep their version when you upgrade Kubernetes.
  artifacts:
    versions: {etcd: %[6]s, containerd: %[7]s, runc: %[8]s}

  # The name and port that all clients use to reach the API servers. On every host it resolves
  # to the node-local load balancer; for external clients, point it to one or more control
  # plane nodes in DNS. Do not use port 6443: the API server itself listens on it.
  controlPlaneEndpoint: api.%[3]s.internal:8443
  # certSANs: [203.0.113.7]          # extra names and addresses for the API server certificates

%[5]s
  #   cni: bridge                    # bridge, none or the path of a manifest
  #   proxyMode: nftables            # nftables, iptables or ipvs

  # A maintenance timer on every node renews certificates and saves an etcd snapshot every 6 hours.
  keep: {}

  # SSH settings, if your SSH configuration does not already provide them. A host can override
  # any of these in an ssh block of its own.
  # ssh:
  #   user: root
  #   port: 22
  #   keyFile: ~/.ssh/id_ed25519     # default: ssh-agent, then ~/.ssh/id_*
  #   jump: user@bastion:22

  # One control plane node works; three tolerate one failure and five tolerate two. An even
  # number adds no fault tolerance. address is for SSH; internalAddress (default: the same) is
  # for cluster traffic. Roles: control-plane, worker, or both.
  hosts:
%[4]s`

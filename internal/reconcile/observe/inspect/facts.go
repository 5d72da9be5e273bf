package inspect

import (
	"bytes"
	"crypto/x509"
	"encoding/hex"
	"fmt"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
	"time"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/util/lists"
)

// Facts are what the probe saw on one host. Err is why there are none.
type Facts struct {
	Err              error
	Took             time.Duration
	Offset           time.Duration // its clock against ours
	OS, Arch         string
	Kernel           string
	MachineID        string
	Room             model.Known[int64] // free bytes where programs are stored
	Swap             bool
	CgroupV1         bool
	SELinux          bool // it is enabled, whether enforcing or permissive
	CloudInit        bool
	ResolvConf       string
	ReadOnlyUsr      bool
	StreamModule     string            // where nginx's stream module lies, or will lie
	Marker           string            // the cluster it belongs to
	PodsUnverified   bool              // an apply has changed the node, and has not verified its pods since
	MemberName       string            // the host of the cluster that its units make it
	Foreign          []string          // what others have put there
	Runtimes         map[string]string // units or sockets of container runtimes, by their units' names; ours is "quorate"
	Uses             string            // the socket of the host's own container runtime, if it was set up with that
	Addresses        []string
	Interfaces       map[string]string // by the address that they have
	Near             []netip.Prefix    // the networks that it reaches without a router
	Advertised       []string          // interfaces whose routers it would forget if it forwarded IPv6
	Data             bool              // etcd has a data folder
	DataOf           string            // the id of the cluster that the data belongs to
	Superseded       bool              // that cluster was superseded by a recovery: nothing that its members say counts
	Recorded         []string          // the lines of its list of superseded clusters, as they are
	Past             []etcd.Superseded // those that etcd's CA has signed
	Fence            []string          // addresses that its etcd does not let in
	NoFence          bool              // a fence was tried, and it can put up none
	Claimed          *etcd.Recovery    // the recovery that it has recorded
	Recovery         *etcd.Recovery    // that one, if etcd's CA has signed it
	Staged           map[string]bool   // data of recoveries that lies ready, by id; false: etcd's own has changed since
	EtcdReplaced     bool              // etcd's data before a recovery lies beside it
	Bootstrapped     bool              // an etcd has been ready here once
	Kubelet          bool              // the kubelet has a client certificate that is still valid
	KubeletCert      *x509.Certificate // that one, also when it is over; nil: there is none
	Sums             map[string]string
	Modes            map[string]service.Mode // of the files in Sums
	HostsBlock       string                  // what of its /etc/hosts is quorate's
	HostsSum         string
	Links            map[string]string // target by path
	Brought          []string          // programs by version that are there
	Binaries         map[string]string // SHA-256 by path, of what can be read there
	Stored           map[string]string // where that lies in the end, by path
	Services         map[model.Component]service.State
	EtcdHealth       bool   // a read that a quorum agreed to
	EtcdLocal        bool   // it serves what it has
	EtcdMute         bool   // it runs, and answered nothing on its own host in time
	EtcdDataLost     bool   // it ends because its log is not the one that its peers know
	EtcdDamage       string // the log line with which it keeps exiting because its data is damaged
	EtcdSnapshot     string // the newest snapshot on the host; read only while etcd is not running
	Overrides        [model.NumComponents]Overrides
	Readyz           bool
	AtAPI            string            // the address at which the host asks its own API server
	AtEtcd           string            // and its own member of etcd
	EtcdUnresponsive []string          // URLs of etcd that time out, asked from a host where something does not serve
	EtcdServers      []string          // etcd servers of the running API server
	EtcdFlags        edit.Flags        // of its adopted etcd unit, with those that its environment sets
	EndpointAt       []string          // what the endpoint's name resolves to, for a load balancer of kind local
	Backends         []string          // API servers behind its nginx
	Balancer         Balancer          // what its quorate-lb has in use
	Behind           []string          // API servers behind its HAProxy, by the configuration
	VIPs             []string          // virtual addresses that its Keepalived may hold, by the configuration
	Rotation         map[string]string // what HAProxy says of each server, by its name: UP, DOWN, …
	Server           string            // the kubelet's, by its kubeconfig
	Resolved         []string          // what the host takes the name in Server for
	Peers            []string          // where the kubelet's connections to Server's port, or an API server's, lead
	ProxyPeers       []string          // and those of a kube-proxy
	ProxyResolves    string            // the address of the endpoint's name in the /etc/hosts of a kube-proxy pod that uses it
	Name             string            // how curl ended that asked its API server by the endpoint's name; "": it was not asked
	Lacks            []string          // needed commands that are not there
	Sysctls          map[string]string
	Images           []string
	Admins           [][]byte // secret: administrator credentials, read only on a control plane node without the CA key
	ImagesErr        string   // why the images are not known
	Listeners        []Listener
	Clients          map[string][]string // whose connections have come to a port, by port
	Agent            Agent
	Conflist         string
	Routes           string
	Files            map[string][]byte // certificates and keys
	Personal         map[string][]byte // the certificates in kubeconfigs of people, by path
	Trusted          map[string][]byte // the CA certificates in the components' kubeconfigs, by path
	KubeletEmbedded  []byte            // a client certificate in the kubelet's kubeconfig, which rotation does not replace
	KubeletServing   []byte            // the serving certificate that it requested with serverTLSBootstrap
}

func parse(answer host.Reply, at layout.Layout) (Facts, error) {
	f := Facts{Sums: map[string]string{}, Binaries: map[string]string{}, Stored: map[string]string{},
		Services: map[model.Component]service.State{}, Files: map[string][]byte{}}
	frames := f.takeFiles(answer)
	line := func(name string) string { s, _, _ := strings.Cut(frames[name], "\n"); return strings.TrimSpace(s) }
	f.OS = strings.Trim(service.Pairs(frames["os"], "=")["PRETTY_NAME"], `"`)
	f.Arch, f.Kernel, f.MachineID = line("arch"), line("kernel"), line("machine-id")
	f.Swap, f.Room = line("swap") != "", room(line("room"))
	f.CgroupV1, f.SELinux = line("cgroup") == "v1", line("selinux") == "yes"
	f.StreamModule, f.ReadOnlyUsr = line("stream"), line("readonly") == "yes"
	f.ResolvConf, f.Marker, f.MemberName = line("resolv"), line("marker"), first(cut(namedAs, frames["named"]))
	f.Bootstrapped, f.Data, f.PodsUnverified = line("bootstrapped") == "yes", line("data") == "yes", line("pods-unverified") == "yes"
	f.ReadKubelet([]byte(frames["kubelet"]), time.Now())
	f.Foreign, f.Addresses, f.Lacks = Lines(frames["foreign"]), cut(address, frames["address"]), Lines(frames["needs"])
	f.Runtimes, f.Uses = service.Pairs(frames["runtimes"], " "), first(cut(endpoint, frames["uses"]))
	f.HostsBlock, f.CloudInit = string(wholeLines(frames["hosts"])), line("cloud-init") == "yes"
	f.HostsSum = host.Sum([]byte(f.HostsBlock))
	f.Recorded, f.Fence = Lines(frames["superseded"]), cut(fenced, frames["fence"])
	if err := f.etcd(frames, line, at); err != nil {
		return f, err
	}
	for _, l := range Lines(frames["sums"]) {
		if sum, path, ok := strings.Cut(l, "  "); ok {
			f.Sums[path] = sum
		}
	}
	f.EtcdFlags, f.EndpointAt = f.UnitFlags(frames, at), resolved(frames["endpoint"])
	f.AtAPI, f.AtEtcd, _ = strings.Cut(strings.NewReplacer("[", "", "]", "").Replace(line("own")), " ")
	f.Readyz, f.Name, f.EtcdUnresponsive = line("readyz") == "ok", line("name"), Lines(frames["silent"])
	f.EtcdServers, f.Backends = etcdServers(service.Flags(frames, "--etcd-servers")), Backends(frames["backends"], at.APIServer.Port)
	f.Balancer = readBalancer(frames["balancer"], frames["ways"], f.Sums[at.Balancer.Config])
	f.haproxy(frames)
	f.Server, f.Resolved, f.ProxyResolves = line("server"), resolved(frames["resolved"]), line("proxy-resolves")
	f.Images, f.ImagesErr = Lines(frames["images"]), line("imageless")
	for _, name := range []string{"admin.conf", "super-admin.conf", "api-client"} {
		if text := frames["admin "+name]; text != "" {
			f.Admins = append(f.Admins, []byte(text))
		}
	}
	f.Conflist, f.Routes = frames["conflist"], frames["routes"]
	f.Agent = readAgent(frames)
	f.Modes = modes(frames["modes"])
	f.Links, f.Brought = service.Pairs(frames["links"], " "), Lines(frames["brought"])
	f.programs(frames)
	f.Sysctls = service.Pairs(frames["sysctls"], "=")
	if err := service.QueryFailure(frames); err != nil {
		return f, err
	}
	states := service.Read(frames, component.Watched(at))
	for v := range model.NumComponents {
		f.Services[v] = states[at.Unit(v)]
	}
	f.dataLoss(line)
	f.Overrides = readOverrides(frames, at)
	f.Peers, f.ProxyPeers = peers(frames["sockets"], f.Services[model.Kubelet].PID), peersOf(frames["sockets"], model.KubeProxy.String())
	f.Listeners, f.Clients = listeners(frames["sockets"], owners(frames["owners"])), clients(frames["sockets"])
	if sec, err := strconv.ParseFloat(line("now"), 64); err == nil {
		f.Offset = time.Duration(sec*float64(time.Second)) - time.Duration(time.Now().UnixNano())
	}
	return f, nil
}

// room reads a number of blocks and their size.
func room(line string) model.Known[int64] {
	var blocks, size int64
	if _, err := fmt.Sscan(line, &blocks, &size); err != nil {
		return model.Known[int64]{}
	}
	return model.Is(blocks * size)
}

// haproxy reads what HAProxy is told and says, and the interfaces Keepalived may use.
func (f *Facts) haproxy(frames map[string]string) {
	f.Behind, f.VIPs, f.Interfaces = cut(behind, frames["behind"]), cut(virtual, frames["virtual"]), interfaces(frames["address"])
	f.Near, f.Advertised = near(frames["near"]), Lines(frames["advertised"])
	f.Rotation = service.Pairs(frames["rotation"], " ")
}

// programs reads the digests of installed programs and of stored sets.
func (f *Facts) programs(frames map[string]string) {
	for _, l := range Lines(frames["programs"]) {
		if sum, path, ok := strings.Cut(l, " "); ok {
			f.Binaries[path] = sum
		}
	}
	if all := Lines(frames["stored"]); len(all)%2 == 0 {
		for i, path := range all[:len(all)/2] {
			f.Stored[path] = all[len(all)/2+i]
		}
	}
}

// etcd reads what lies on the disk of etcd and of a recovery, and what the
// member says of itself.
func (f *Facts) etcd(frames map[string]string, line func(frame string) string, at layout.Layout) error {
	f.NoFence, f.EtcdReplaced, f.Staged = line("unfenced") == "yes", line("replaced") == "yes", map[string]bool{}
	for _, l := range Lines(frames["staged"]) {
		id, state, _ := strings.Cut(l, " ")
		f.Staged[id] = state == "fresh"
	}
	if text := frames["recovery"]; text != "" {
		r, err := etcd.ParseRecovery([]byte(text))
		if err != nil {
			return fmt.Errorf("%s cannot be read: %w", at.Own.Recovery, err)
		}
		f.Claimed = &r
	}
	if head, err := hex.DecodeString(strings.Join(strings.Fields(frames["wal"]), "")); err == nil && f.Data {
		if _, cluster, err := etcd.Identity(bytes.NewReader(head)); err == nil {
			f.DataOf = etcd.HexCluster(cluster)
		}
	}
	says := service.Pairs(frames["etcd"], " ")
	f.EtcdHealth = strings.Contains(says["health"], `"health":"true"`)
	f.EtcdLocal = strings.Contains(says["local"], `"health":"true"`)
	_, runs := says["health"]
	f.EtcdMute = runs && says["health"] == "" && says["local"] == ""
	return nil
}

// Up says whether a service runs, and has done so for more than a moment.
func (f Facts) Up(v model.Component) bool { return f.Services[v].Up }

// CrashLooping says that a service is crash-looping, or ended for good by itself.
func (f Facts) CrashLooping(v model.Component) bool { return f.Services[v].CrashLooping }

func Lines(s string) []string {
	return lists.Without(lists.Map(strings.Split(s, "\n"), strings.TrimSpace), []string{""})
}

// What the probe's lines of files and of ip(8) are cut down to.
var (
	namedAs  = regexp.MustCompile(`.*--(?:hostname-override|name)=["']?([^\s"']*)`) // kubeadm quotes all flags together
	address  = regexp.MustCompile(` inet6? ([^ /]+)`)
	endpoint = regexp.MustCompile(`^(unix:\S+)`)
	fenced   = regexp.MustCompile(` saddr (\S+) `)
	behind   = regexp.MustCompile(`^ *server [^ :]+ (\S+)`) // one with a colon is another load balancer
	virtual  = regexp.MustCompile(`^ *([^ /]+)/\d+ dev `)
	card     = regexp.MustCompile(`^\d+: +([^ @]+)\S* +inet6? ([^ /]+)`)
)

// interfaces are the network interfaces by their addresses, in the lines of ip -o addr.
func interfaces(text string) map[string]string {
	out := map[string]string{}
	for l := range strings.Lines(text) {
		if m := card.FindStringSubmatch(l); m != nil {
			out[m[2]] = m[1]
		}
	}
	return out
}

// cut is the first group of a pattern in each line that it matches.
func cut(by *regexp.Regexp, text string) (out []string) {
	for l := range strings.Lines(text) {
		if m := by.FindStringSubmatch(l); m != nil {
			out = append(out, m[1])
		}
	}
	return out
}

func first(list []string) string {
	if len(list) == 0 {
		return ""
	}
	return list[0]
}

// wholeLines ends the last line.
func wholeLines(s string) []byte {
	if s != "" && !strings.HasSuffix(s, "\n") {
		s += "\n"
	}
	return []byte(s)
}

func etcdServers(flags []string) []string {
	return Lines(strings.ReplaceAll(strings.Join(flags, ","), ",", "\n"))
}

// resolved are the addresses in the answer of getent ahosts, sorted.
func resolved(answer string) []string {
	return lists.Set(lists.Map(Lines(answer), func(l string) string { return strings.Fields(l)[0] }))
}

// modes reads lines like "600 root:root /etc/kubernetes/scheduler.conf".
func modes(frame string) map[string]service.Mode {
	out := map[string]service.Mode{}
	for _, l := range Lines(frame) {
		bits, rest, _ := strings.Cut(l, " ")
		owner, path, ok := strings.Cut(rest, " ")
		if n, err := strconv.ParseUint(bits, 8, 12); ok && err == nil {
			out[path] = service.Mode{Bits: uint32(n), Owner: owner}
		}
	}
	return out
}

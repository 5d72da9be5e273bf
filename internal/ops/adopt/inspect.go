package adopt

import (
	"context"
	_ "embed"
	"encoding/base64"
	"maps"
	"net"
	"net/netip"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/util/lists"
)

//go:embed inspect.sh
var inspectScript string

// Seen is what was observed on one host. If Err is set, nothing was.
type Seen struct {
	Err          error
	Hostname, OS string
	Arch         string
	Addresses    []string
	Offset       time.Duration // clock skew relative to this machine
	Marker       string        // the quorate cluster that it belongs to
	Processes    []Process
	Failing      []Process      // enabled units that have failed or are waiting to restart
	SeveralEtcds bool           // several etcd processes could be the cluster's member, so all were dropped from Processes and Failing
	HostsFile    string         // the text of /etc/hosts
	Server       string         // the API server URL in the kubelet's kubeconfig
	Resolved     []string       // the addresses of Server's host name
	Kubelet      map[string]any // the kubelet's configuration file, with drop-ins and flags applied
	KubeletErr   error          // why Kubelet could not be parsed
	KubeletDeny  []netip.Prefix // IPAddressDeny of the kubelet's unit
	KubeletAllow []netip.Prefix // IPAddressAllow, which takes precedence
	ManifestDir  string
	Files        map[string]string   // static pod manifests, by path
	Certs        map[string][]byte   // PEM, by the path of the certificate or of the kubeconfig that embeds it
	CNI          map[string]string   // network configurations, by path
	Balancers    map[string]string   // load balancer configurations, by path
	Registries   []string            // the registries that containerd has settings for
	Keys         []string            // paths of private keys
	EtcdCAKey    string              // the path of the key that matches etcd's CA certificate
	Timers       map[string][]string // the Kubernetes and etcd tools that each systemd timer runs
	References   []string            // files that contain the address of a control plane node or an etcd member
	Listeners    string              // the output of ss
	Lacks        []string            // missing commands
}

// Process is a process of one of the cluster's components.
type Process struct {
	Name, Unit string // Unit is without .service, and empty if there is none
	Argv       []string
	Env        []string // only etcd's ETCD_* variables
	Contained  bool     // it runs in a container
	failing    bool     // it is what a failing unit would start
}

// Running reports whether the process exists.
func (p Process) Running() bool { return !p.failing }

// Flag returns the last value of a flag, or "".
func (p Process) Flag(name string) string { return last(p.Flags()[name]) }

// Flags returns all values of each flag. etcd's environment variables count as flags.
func (p Process) Flags() map[string][]string {
	flags := map[string][]string{}
	for _, variable := range p.Env {
		name, value, _ := strings.Cut(strings.TrimPrefix(variable, "ETCD_"), "=")
		if value != "" {
			flags[strings.ReplaceAll(strings.ToLower(name), "_", "-")] = []string{value}
		}
	}
	maps.Copy(flags, flagsOf(p.Argv))
	return flags
}

// flagsOf parses --name=value and --name value.
func flagsOf(argv []string) map[string][]string {
	out := map[string][]string{}
	for _, f := range edit.ReadArguments(argv) {
		if f.Bare {
			f.Value = "true"
		}
		out[f.Name] = append(out[f.Name], f.Value)
	}
	return out
}

// Process returns the first running process with this name.
func (s Seen) Process(name string) (Process, bool) {
	return lists.Find(s.Processes, func(p Process) bool { return p.Name == name })
}

// configured returns the running process with this name or, if there is none, the one that a failing unit would start.
func (s Seen) configured(name string) (Process, bool) {
	return lists.Find(slices.Concat(s.Processes, s.Failing), func(p Process) bool { return p.Name == name })
}

// flags returns a component's flags from its process, its failing unit or its static pod.
func (s Seen) flags(program string) map[string][]string {
	p, found := s.configured(program)
	if !found {
		c := s.container(program)
		p.Argv = slices.Concat(c.Command, c.Args)
	}
	return p.Flags()
}

// Flag returns the last value of a component's flag, or "".
func (s Seen) Flag(program, flag string) string { return last(s.flags(program)[flag]) }

func last(values []string) string {
	if len(values) == 0 {
		return ""
	}
	return values[len(values)-1]
}

func inspectHost(ctx context.Context, h host.Host) Seen {
	text := layout.Kubeadm().Script(service.FailingUnits + service.UnitFiles + service.Workloads + inspectScript)
	reply, err := host.Inspect(ctx, h, host.Script{What: "inspect the host", Text: text, Secret: true})
	if err != nil {
		return Seen{Err: err}
	}
	s := read(reply, time.Now())
	if err := s.readFiles(ctx, h); err != nil {
		return Seen{Err: err}
	}
	return s
}

var inet = regexp.MustCompile(` inet6? ([^ /]+)`)

func read(a host.Reply, now time.Time) Seen {
	s := Seen{Arch: a.Text("arch"), Hostname: a.Text("hostname"), OS: strings.Trim(a.Text("os"), `"`), Marker: a.Text("marker"),
		Listeners: a.Text("sockets"), Lacks: strings.Fields(a.Text("needs")), HostsFile: a.Text("hosts"),
		Certs: map[string][]byte{}, CNI: map[string]string{}, Timers: map[string][]string{}}
	s.Addresses = lists.Map(inet.FindAllStringSubmatch(a.Text("address"), -1), func(m []string) string { return m[1] })
	if sec, err := strconv.ParseInt(a.Text("now"), 10, 64); err == nil {
		s.Offset = time.Unix(sec, 0).Sub(now.Truncate(time.Second))
	}
	for line := range strings.Lines(a.Text("failing")) {
		if w := strings.Fields(line); len(w) == 3 {
			s.Failing = append(s.Failing, failingUnit(a, w[0], w[1]))
		}
	}
	for line := range strings.Lines(a.Text("timers")) {
		if w := strings.Fields(line); len(w) > 1 {
			s.Timers[w[0]] = lists.Set(w[1:])
		}
	}
	s.KubeletDeny, s.KubeletAllow = prefixes(a.Text("kubelet-access"), "IPAddressDeny"), prefixes(a.Text("kubelet-access"), "IPAddressAllow")
	for _, part := range a.Names() {
		if file, is := strings.CutPrefix(part, "cni "); is {
			s.CNI[file] = a.Text(part)
		}
	}
	s.processes(a.Text("processes"), strings.TrimSuffix(a.Text("first"), "/init.scope"))
	return s
}

// prefixes returns the address ranges of a property in the output of systemctl show.
func prefixes(shown, property string) (out []netip.Prefix) {
	for line := range strings.Lines(shown) {
		if name, value, _ := strings.Cut(line, "="); name == property {
			for word := range strings.FieldsSeq(value) {
				if p, err := netip.ParsePrefix(word); err == nil {
					out = append(out, p)
				}
			}
		}
	}
	return out
}

// failingUnit returns the process that a unit would start. It has no flags if the unit's files cannot be parsed.
func failingUnit(a host.Reply, program, unit string) Process {
	p := Process{Name: program, Unit: strings.TrimSuffix(unit, ".service"), Argv: []string{program}, failing: true}
	written := service.ReadWritten(a.Text("unit "+unit), func(file string) (string, bool) {
		text, there := a.Part("file " + file)
		return string(text), there
	})
	if u, err := written.Unit(program); err == nil {
		for _, f := range u.Flags() {
			if f.Bare {
				f.Value = "true"
			}
			p.Argv = append(p.Argv, "--"+f.Name+"="+f.Value)
		}
	}
	return p
}

// contained matches the end of a container's cgroup. crun adds "/container".
var contained = regexp.MustCompile(`[0-9a-f]{64}(\.scope)?(/container)?$`)

// processes parses the process list. On a host that is itself a container, all cgroups begin with prefix.
func (s *Seen) processes(text, prefix string) {
	for line := range strings.Lines(text) {
		w := strings.Fields(line)
		if len(w) < 3 {
			continue
		}
		p := Process{Name: w[0], Contained: contained.MatchString(w[1]), Argv: nulSeparated(w[2])}
		for group := range strings.SplitSeq(strings.TrimPrefix(w[1], prefix), "/") {
			if unit, is := strings.CutSuffix(group, ".service"); is && !p.Contained {
				p.Unit = unit
			}
		}
		if len(w) > 3 {
			p.Env = nulSeparated(w[3])
		}
		if title, is := strings.CutPrefix(strings.Join(p.Argv, " "), "nginx: master process "); is { // nginx overwrites its arguments
			p.Argv = strings.Fields(title)
		}
		s.Processes = append(s.Processes, p)
	}
}

func nulSeparated(encoded string) []string {
	raw, _ := base64.StdEncoding.DecodeString(encoded) // the script encoded it, so it is valid
	return strings.Split(strings.TrimSuffix(string(raw), "\x00"), "\x00")
}

// Manifest returns the static pod manifest that kubeadm wrote for a component.
func (s Seen) Manifest(component string) (string, bool) {
	text, there := s.Files[path.Join(s.ManifestDir, component+".yaml")]
	return text, there
}

func (s Seen) has(address string) bool { return slices.Contains(s.Addresses, address) }

// mapped returns the first address that /etc/hosts gives for a name, or "".
func (s Seen) mapped(name string) string {
	for line := range strings.Lines(s.HostsFile) {
		line, _, _ = strings.Cut(line, "#")
		if w := strings.Fields(line); len(w) > 1 && slices.ContainsFunc(w[1:], func(n string) bool { return strings.EqualFold(n, name) }) {
			return w[0]
		}
	}
	return ""
}

// listens returns the name of the process that listens on a port, or "".
func (s Seen) listens(port string) string {
	for line := range strings.Lines(s.Listeners) {
		w := strings.Fields(line)
		if len(w) < 4 {
			continue
		}
		if _, p, err := net.SplitHostPort(w[3]); err != nil || p != port {
			continue
		}
		if _, after, is := strings.Cut(line, `users:(("`); is {
			name, _, _ := strings.Cut(after, `"`)
			return name
		}
		return "an unknown process"
	}
	return ""
}

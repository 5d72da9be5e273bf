package units

import (
	"context"
	_ "embed"
	"encoding/base64"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/inventory"
	"quorate.dev/quorate/internal/util/limits"
)

//go:embed units.sh
var unitsScript string

//go:embed files.sh
var filesScript string

// Host is what was observed on one host. Problem is set if the host could not be inspected.
type Host struct {
	arch      string
	Name      string        `json:"name"`
	Address   string        `json:"address"`
	Problem   string        `json:"problem,omitempty"`
	Services  []Service     `json:"services"`
	Certs     []Certificate `json:"certificates"`
	Confs     []Kubeconfig  `json:"kubeconfigs"`
	Balancers []Balancer    `json:"loadBalancers"`
	Keys      []Key         `json:"privateKeys"`
	uses      inventory.Inventory
	v2        string   // see etcd.DescribeV2
	publicKey string   // the file that has the public key for new service account tokens
	otherEtcd []string // the etcd units that are not the cluster's member, and are left out of Services
	docker    bool     // the kubelet uses dockershim
	addresses []string
	now       time.Time
	by        string // the name under which quorate connected to it

	frontProxy layout.Pair // see findFrontProxyCA
}

// Service is a systemd unit that runs one of the cluster's components.
type Service struct {
	Component string `json:"component"` // the binary's usual name
	Unit      string `json:"unit"`
	Binary    string `json:"program"`
	Active    string `json:"active"`  // as reported by systemd
	Enabled   string `json:"enabled"` // at boot
	// Files are its unit file, its drop-ins and its environment files.
	Files []string `json:"files"`
	Flags []Flag   `json:"flags"`
	// Changed is true if the running process has different flags from those in the unit's files.
	Changed bool `json:"changedSinceStart,omitempty"`
	// Problem explains why the unit's files could not be parsed.
	Problem string `json:"problem,omitempty"`
	flags   edit.Flags
	dir     string // its working directory
	fails   bool   // the unit should be running but has no process

	scripted bool // its flags are in a script that the unit starts
}

// Flag is one flag of a service.
type Flag struct {
	Name   string   `json:"name"`
	Values []string `json:"values"`
}

// Key describes a private key file. Its content is never reported.
type Key struct {
	Path   string `json:"path"`
	Mode   string `json:"mode"`
	Owner  string `json:"owner"`
	digest string
}

// Balancer is the configuration of an nginx or HAProxy.
type Balancer struct {
	Path    string   `json:"path"`
	Kind    string   `json:"kind"`
	Unit    string   `json:"unit"`
	Pools   []Pool   `json:"pools"`
	Notes   []string `json:"notes,omitempty"`
	Problem string   `json:"problem,omitempty"`
}

// Pool is a group of backend servers in a Balancer.
type Pool struct {
	Name    string   `json:"name"`
	Servers []string `json:"servers"`
	Down    []string `json:"down,omitempty"`
	listen  []string
}

// Kubeconfig describes a kubeconfig file of a component or a user.
type Kubeconfig struct {
	Path    string `json:"path"`
	Server  string `json:"server,omitempty"`
	Problem string `json:"problem,omitempty"`
}

// Service returns the service that runs a component, if there is one.
func (h Host) Service(component string) (Service, bool) {
	i := slices.IndexFunc(h.Services, func(s Service) bool { return s.Component == component })
	if i < 0 {
		return Service{}, false
	}
	return h.Services[i], true
}

func (h Host) unitOf(c model.Component) string {
	s, _ := h.Service(h.program(c))
	return s.Unit + ".service"
}

// flag returns the value of a component's flag, or "" if it is not set.
func (h Host) flag(component, name string) string {
	s, _ := h.Service(component)
	return s.flags.One(name)
}

// Inspect inspects one host. Errors are reported in the Problem fields of the result.
func Inspect(ctx context.Context, h host.Host) Host {
	ask := func(what, text string) (host.Reply, error) {
		ctx, cancel := limits.With(ctx, limits.Inspect)
		defer cancel()
		return host.Query(ctx, h, host.Script{What: what, Text: text, Secret: true})
	}
	out := Host{Name: h.Name(), by: h.Name(), Services: []Service{}, Certs: []Certificate{},
		Confs: []Kubeconfig{}, Balancers: []Balancer{}, Keys: []Key{}}
	a, err := ask("inspect the units",
		service.UnitFiles+service.FailingUnits+service.DockershimFunctions+service.Redact+inventory.Function+unitsScript)
	if err != nil {
		out.Problem = host.Reason(err, h.Name())
		return out
	}
	out.readUnits(a)
	out.readEtcdConfigs(ctx, h)
	out.dropOtherEtcds()
	out.uses = inventory.Parse(a, out.unitOf)
	if out.uses.LacksComponents() && slices.ContainsFunc(inventory.Core, out.runs) {
		out.Problem = inventory.ErrIncomplete.Error()
		return out
	}
	want := out.wanted(strings.Fields(a.Text("homes")))
	if a, err = ask("inspect the files", want.assignments()+service.Redact+etcd.V2Function+filesScript); err != nil {
		out.Problem = host.Reason(err, h.Name())
		return out
	}
	out.readFiles(a)
	if out.publicKey, err = out.findPublicKey(ctx, h); err != nil {
		out.Problem = host.Reason(err, h.Name())
		return out
	}
	if out.frontProxy, err = out.findFrontProxyCA(ctx, h); err != nil {
		out.Problem = host.Reason(err, h.Name())
	}
	return out
}

var inet = regexp.MustCompile(` inet6? ([^ /]+)`)

// readUnits parses the output of units.sh.
func (h *Host) readUnits(a host.Reply) {
	h.Name, h.arch, h.docker = a.Text("hostname"), a.Text("arch"), a.Text("dockershim") != ""
	for _, m := range inet.FindAllStringSubmatch(a.Text("address"), -1) {
		h.addresses = append(h.addresses, m[1])
	}
	if sec, err := strconv.ParseInt(a.Text("now"), 10, 64); err == nil {
		h.now = time.Unix(sec, 0)
	}
	for l := range strings.Lines(a.Text("running")) {
		w := strings.Fields(l)
		if len(w) < 4 {
			continue
		}
		var argv []string
		if len(w) > 4 {
			raw, _ := base64.StdEncoding.DecodeString(w[4])
			argv = strings.Split(strings.TrimSuffix(string(raw), "\x00"), "\x00")
		}
		s := readService(a, w[0], w[2], w[3], argv)
		s.fails = w[1] == "0"
		h.Services = append(h.Services, s)
	}
	slices.SortFunc(h.Services, func(a, b Service) int { return strings.Compare(a.Component+a.Unit, b.Component+b.Unit) })
}

// readService parses the files of a unit.
func readService(a host.Reply, component, unit, program string, argv []string) Service {
	s := Service{Component: component, Unit: strings.TrimSuffix(unit, ".service"), Binary: program, Files: []string{}, Flags: []Flag{}}
	w := service.ReadWritten(a.Text("unit "+unit), func(p string) (string, bool) {
		body, there := a.Part("file " + p)
		return string(body), there
	})
	s.Active, s.Enabled = w.Active, w.Enabled
	for _, f := range slices.Concat(w.Files, w.Env) {
		s.Files = append(s.Files, f.Path)
	}
	u, err := w.Unit(component)
	if err != nil {
		s.Problem = err.Error()
		return s
	}
	isWrapped := len(argv) > 0 && path.Base(argv[0]) != path.Base(u.Binary())
	if isEtcd(s) && isWrapped && !u.Flags().Has("data-dir") { // etcd's defaults would be mistaken for its settings
		s.Problem = "its unit starts " + u.Binary() + " instead of etcd itself"
		s.scripted = true
		return s
	}

	s.take(u.ResolvedFlags())
	s.dir = u.WorkingDirectory()
	if component != "nginx" && len(argv) > 0 && !isWrapped { // nginx overwrites its arguments
		s.Changed = !edit.ReadArguments(argv[1:]).Equal(edit.ReadArguments(u.Words()))
	}
	return s
}

// secretFlag matches the flags whose value is itself a secret.
var secretFlag = regexp.MustCompile(`password$|^(bootstrap-)?token$`)

func (s *Service) take(flags edit.Flags) {
	s.flags = flags
	for _, name := range flags.Names() {
		values := flags.Get(name)
		if secretFlag.MatchString(name) {
			values = []string{"(not shown)"}
		}
		s.Flags = append(s.Flags, Flag{name, values})
	}
}

// files lists the paths to read on a host.
type files struct{ certs, confs, balancers, keys, etcd []string }

// plainPath matches paths that are safe to put in a script without escaping.
var plainPath = regexp.MustCompile(`^(/[A-Za-z0-9_.@:+-]+)+$`)

// wanted returns the files to describe: those in the inventory, the keys beside its CAs, and the kubeconfigs in homes.
func (h Host) wanted(homes []string) files {
	f := files{confs: slices.Clone(homes), etcd: h.etcdRequest()}
	for _, used := range h.uses.CoreFiles() {
		if used.Kubeconfig != nil {
			f.confs = append(f.confs, used.Path)
		} else if pki.IsPEM(used.Certs) {
			f.certs = append(f.certs, used.Path)
			f.keys = append(f.keys, keysBeside(used.Path)...)
		}
		if used.HasKey {
			f.keys = append(f.keys, used.Path)
		}
	}

	for _, s := range h.Services {
		if config := s.config(); config != "" {
			f.balancers = append(f.balancers, config)
		}
	}
	for _, list := range []*[]string{&f.certs, &f.confs, &f.balancers, &f.keys} {
		slices.Sort(*list)
		*list = slices.DeleteFunc(slices.Compact(*list), func(p string) bool { return !plainPath.MatchString(p) })
	}
	return f
}

// config returns the path of a load balancer's configuration file, or "" for other services.
func (s Service) config() string {
	switch s.Component {
	case "nginx":
		config := s.flags.One("c")
		if prefix := s.flags.One("p"); config != "" && !path.IsAbs(config) && prefix != "" {
			config = path.Join(prefix, config)
		}
		return config
	case "haproxy":
		return s.flags.One("f")
	}
	return ""
}

func (f files) assignments() string {
	return fmt.Sprintf("CERTS='%s'\nCONFS='%s'\nETCD='%s'\nBALANCERS='%s'\nKEYS='%s'\n", strings.Join(f.certs, " "),
		strings.Join(f.confs, " "), strings.Join(f.etcd, " "), strings.Join(f.balancers, " "), strings.Join(f.keys, " "))
}

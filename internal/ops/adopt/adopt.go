package adopt

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/lists"
)

// Options specifies how to connect to the cluster.
type Options struct {
	// Seeds are the hosts that the user named. One control plane node is enough.
	Seeds []Seed
	// Connect opens a connection to a host that was discovered from the seeds. It returns nil for a host that must be left alone.
	Connect func(name, address string) host.Host
	// SSH goes into the file as spec.ssh.
	SSH spec.SSH
	// Name overrides the cluster's name.
	Name string
	Now  time.Time
	// CAKey is the key of the cluster's CA if no host has it, and CAKeyFile its path on this machine.
	CAKey     []byte
	CAKeyFile string
}

// Seed is a host that the user named.
type Seed struct {
	Host    host.Host
	Address string    // for SSH
	SSH     *spec.SSH // the settings that differ from Options.SSH
}

// Machine is a host of the cluster and what was observed on it.
type Machine struct {
	Name     string // the node name, or else the etcd member name
	Address  string // for SSH
	Internal string // the address that the cluster uses
	SSH      *spec.SSH
	Seen     Seen
	Node     *Node   // nil if it is not a node
	Member   *Member // nil if it is not an etcd member
	conn     host.Host
}

// ControlPlane reports whether an API server runs on the host, or should.
func (m Machine) ControlPlane() bool {
	_, runs := m.Seen.Process("kube-apiserver")
	_, manifest := m.Seen.Manifest("kube-apiserver")
	return runs || manifest || m.Node != nil && m.Node.ControlPlane
}

// Survey is everything that was observed about a cluster.
type Survey struct {
	Machines []Machine
	API      API
	Members  []Member
	EtcdErr  error // why the members could not be listed
	Options  Options
}

// The errors of Inspect that do not suggest a fault.
var (
	ErrManaged        = errors.New("already belongs to the quorate cluster")
	ErrNoControlPlane = errors.New("none of the given hosts is a control plane node")
)

// Inspect discovers a cluster from its seeds.
func Inspect(ctx context.Context, o Options) (Survey, error) {
	f := Survey{Options: o}
	seen := make([]Seen, len(o.Seeds))
	host.Each(o.Seeds, func(i int, s Seed) { seen[i] = inspectHost(ctx, s.Host) })
	first := slices.IndexFunc(seen, func(s Seen) bool { _, runs := s.Process("kube-apiserver"); return runs })
	if first < 0 {
		first = slices.IndexFunc(seen, func(s Seen) bool { _, pod := s.Manifest("kube-apiserver"); return pod || s.apiUnit() != "" })
	}
	if first < 0 {
		return f, noControlPlane(o.Seeds, seen)
	}
	if cluster := seen[first].Marker; cluster != "" {
		return f, fmt.Errorf("%s %w %q; its file is stored in the cluster: kubectl -n kube-system get "+
			"configmap quorate-cluster -o yaml", o.Seeds[first].Address, ErrManaged, cluster)
	}
	if unit := seen[first].apiUnit(); unit != "" {
		return f, UnitsError{Host: o.Seeds[first].Address, Unit: unit}
	}
	if err := f.query(ctx, o.Seeds[first], seen[first]); err != nil {
		return f, err
	}
	f.placeNodes(seen)
	opened := f.inspectRest(ctx)
	f.placeMembers()
	opened = append(opened, f.inspectRest(ctx)...)
	f.findEtcdKeys(ctx)
	f.findReferences(ctx)
	for _, h := range opened {
		_ = h.Close() // nothing was written
	}
	return f, nil
}

// query reads the cluster's nodes, configuration and members through one control plane node.
func (f *Survey) query(ctx context.Context, seed Seed, seen Seen) (err error) {
	if f.API, err = queryAPI(ctx, seed.Host, seen); err == nil {
		f.Members, f.EtcdErr = listMembers(ctx, seed.Host, seen)
		resolveMembers(ctx, seed.Host, f.Members)
		return nil
	}
	const other = "or name another control plane node with --host"
	_, runs := seen.Process("kube-apiserver")
	switch unread := f.fromEtcd(ctx, seed.Host, seen); {
	case unread == nil:
		return nil
	case seen.expired(f.Options.Now):
		return fmt.Errorf("certificates on %s have expired, and its API server could not be queried; %w; next: renew them there "+
			"(kubeadm certs renew all; old versions have it under kubeadm alpha), "+other, seed.Address, unread)
	case !runs:
		return fmt.Errorf("%s has an API server manifest, but the API server is not running; %w; next: check journalctl -u kubelet, "+other,
			seed.Address, unread)
	}
	return fmt.Errorf("query the API server on %s: %w; next: check that admin.conf exists there and is valid (kubeadm certs "+
		"check-expiration; old versions have it under kubeadm alpha), "+other, seed.Address, err)
}

// apiUnit returns the systemd unit of the host's API server, or "" if that is a static pod or absent.
func (s Seen) apiUnit() string {
	_, runs := s.Process("kube-apiserver")
	if _, pod := s.Manifest("kube-apiserver"); pod && !runs {
		return ""
	}
	p, _ := s.configured("kube-apiserver")
	return p.Unit
}

// UnitsError means that the control plane consists of hand-written systemd units, which package units adopts.
type UnitsError struct{ Host, Unit string }

func (e UnitsError) Error() string {
	return fmt.Sprintf("the API server of %s is the systemd unit %s", e.Host, e.Unit)
}

// noControlPlane explains why none of the seeds can be used.
func noControlPlane(seeds []Seed, seen []Seen) error {
	var unreached, others []string
	for i, s := range seen {
		if s.Err != nil {
			unreached = append(unreached, fmt.Sprintf("%s could not be inspected: %s", seeds[i].Address, host.Reason(s.Err, seeds[i].Host.Name())))
		} else {
			others = append(others, fmt.Sprintf("%s (%s): no kube-apiserver runs there", seeds[i].Address, s.Hostname))
		}
	}
	if len(unreached) > 0 {
		return errors.New(strings.Join(append(unreached, others...), "; "))
	}
	return fmt.Errorf("%w: %s; next: name one with --host", ErrNoControlPlane, strings.Join(others, "; "))
}

// machine returns the first machine that matches, or else adds one.
func (f *Survey) machine(matches func(Machine) bool, name, address string) *Machine {
	i := slices.IndexFunc(f.Machines, matches)
	if i < 0 {
		i, f.Machines = len(f.Machines), append(f.Machines, Machine{Name: name, Address: address, Internal: address})
	}
	return &f.Machines[i]
}

// placeNodes creates a machine for each node and each seed.
func (f *Survey) placeNodes(seen []Seen) {
	for _, n := range f.API.Nodes {
		f.Machines = append(f.Machines, Machine{Name: n.Name, Address: n.Address, Internal: n.Address, Node: &n})
	}
	for i, s := range seen {
		seed := f.Options.Seeds[i]
		m := f.machine(func(m Machine) bool {
			return s.Err == nil && (m.Name == s.Hostname || s.has(m.Internal)) || m.Internal == seed.Address
		}, cmp.Or(s.Hostname, seed.Host.Name()), seed.Address)
		m.Address, m.SSH, m.Seen, m.conn = seed.Address, seed.SSH, s, seed.Host
	}
}

// placeMembers matches each etcd member to a machine by its peer address, or by name if no host has that address.
func (f *Survey) placeMembers() {
	for _, member := range f.Members {
		address := cmp.Or(member.Resolved, member.Address)
		matches := func(m Machine) bool {
			return address != "" && (m.Internal == address || m.Seen.has(address))
		}
		if !slices.ContainsFunc(f.Machines, matches) {
			matches = func(m Machine) bool { return m.Name == member.Name || m.Name == member.Address }
		}
		m := f.machine(matches, member.Name, address)
		switch m.Member = &member; {
		case m.Node == nil && !m.ControlPlane():
			m.Name, m.Internal = cmp.Or(spec.AsName(member.Name), m.Name, address), address
		case m.Seen.has(address) && m.Seen.Flag("kube-apiserver", "advertise-address") == address:
			m.Internal = address // without --node-ip, the Node has the address of the default route instead
		}
	}
}

// inspectRest inspects the machines that have not been tried yet, and returns the connections that it opened.
func (f *Survey) inspectRest(ctx context.Context) (opened []host.Host) {
	var rest []*Machine
	for i := range f.Machines {
		switch m := &f.Machines[i]; {
		case m.conn != nil || m.Seen.Err != nil:
		case net.ParseIP(m.Internal) == nil || f.Options.Connect == nil:
			m.Seen.Err = errors.New("its IP address is not known")
		default:
			if m.conn = f.Options.Connect(m.Name, m.Internal); m.conn == nil {
				m.Seen.Err = errors.New("it is not among the hosts that you listed")
				continue
			}
			rest, opened = append(rest, m), append(opened, m.conn)
		}
	}
	host.Each(rest, func(_ int, m *Machine) { m.Seen = inspectHost(ctx, m.conn) })
	return opened
}

// reached returns the machines that could be inspected.
func (f Survey) reached() []Machine {
	return lists.Where(f.Machines, func(m Machine) bool { return m.Seen.Err == nil })
}

// controlPlanes returns the control plane nodes that could be inspected.
func (f Survey) controlPlanes() []Machine {
	return lists.Where(f.reached(), Machine.ControlPlane)
}

// members returns the machines that are etcd members.
func (f Survey) members() []Machine {
	return lists.Where(f.Machines, func(m Machine) bool { return m.Member != nil })
}

// isWorker reports whether the machine is a node without a control plane.
func (m Machine) isWorker() bool { return m.Node != nil && !m.ControlPlane() }

func names(machines []Machine) []string {
	return lists.Map(machines, func(m Machine) string { return m.Name })
}

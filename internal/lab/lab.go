package lab

import (
	"fmt"
	"net/netip"
	"path/filepath"
	"strings"
	"time"
)

// Options configure a new lab.
type Options struct {
	Name          string
	ControlPlanes int
	Workers       int
	Etcd          int
	LoadBalancers int
	OS            []string          // "debian:13" for all hosts, or "cp1=debian:11" for one; the last match wins
	Machines      int               // how many hosts, from the first, are QEMU VMs instead of containers
	Cloud         bool              // the VMs are set up like cloud instances
	CloudImage    string            // the file from which the VMs boot, instead of an image that the lab builds
	SELinux       bool              // the VMs have SELinux, firewalld and NetworkManager
	Packages      []string          // more Debian packages for all hosts
	IP            string            // the hosts' IP families: "4" (or ""), "6" or "dual"
	Kubernetes    string            // the version in the cluster file; default: quorate's
	Versions      map[string]string // spec.artifacts.versions of the cluster file
	Source        string            // spec.artifacts.source of the cluster file
	Dir           string            // where NAME.yaml, NAME.key and NAME.known_hosts are written; default: the working directory
	Seed          string            // an artifact store to mount read-only at SeedPath in containers; optional
	Progress      func(string)      // receives lines of progress; may be nil
}

// SeedPath is where containers see the directory Options.Seed.
const SeedPath = "/usr/share/quorate/store"

// The roles of lab hosts. All but RoleLoadBalancer are roles of the cluster
// file too.
const (
	RoleControlPlane = "control-plane"
	RoleWorker       = "worker"
	RoleEtcd         = "etcd"
	RoleLoadBalancer = "load-balancer"
)

// Lab is a lab that exists on this machine.
type Lab struct {
	Name    string    `json:"name"`
	Subnet  int       `json:"subnet"` // N of 10.77.N.0/24
	Hosts   []Host    `json:"hosts"`
	Image   string    `json:"image,omitempty"` // the image of all hosts, in a lab from an earlier quorate
	Seed    string    `json:"seed,omitempty"`
	File    string    `json:"file"` // the cluster file
	FileSum string    `json:"fileSum,omitempty"`
	KeyFile string    `json:"keyFile"` // SSH key of root on every host
	Known   string    `json:"knownHosts"`
	Created time.Time `json:"created"`
	Phase   string    `json:"phase"` // starting, up or stopping
	// The versions in the cluster file.
	Kubernetes string            `json:"kubernetes,omitempty"`
	Versions   map[string]string `json:"versions,omitempty"`
	Source     string            `json:"source,omitempty"`

	swap bool // this machine has swap
}

// The phases of a lab. A lab that is starting or stopping while nobody holds its lock was left by a killed command.
const (
	phaseStarting = "starting"
	phaseUp       = "up"
	phaseStopping = "stopping"
)

// Host is one host of a lab.
type Host struct {
	Name    string     `json:"name"` // cp1; the hostname inside
	Role    string     `json:"role"`
	Address netip.Addr `json:"address"`
	Second  netip.Addr `json:"second,omitzero"`   // the IPv6 address, with dual stack
	OS      string     `json:"os,omitempty"`      // debian:12
	Image   string     `json:"image,omitempty"`   // the directory of its base image
	Machine bool       `json:"machine,omitempty"` // a QEMU VM with its own kernel, rather than a container
	Cloud   bool       `json:"cloud,omitempty"`   // a VM that cloud-init sets up
	SELinux bool       `json:"selinux,omitempty"` // a VM with SELinux, firewalld and NetworkManager
	// CloudImage is the file from which a VM boots. Its Image then only tells whether KVM works.
	CloudImage string `json:"cloudImage,omitempty"`
	// Packages are installed in addition to those of its kind.
	Packages []string `json:"packages,omitempty"`
}

// Status is a host's state as seen from outside.
type Status struct {
	Host    Host
	Running bool
	Cut     bool  // all its packets are dropped
	Ports   []int // TCP packets from and to these ports are dropped
}

// stateRoot holds one directory per lab. Its file system must be usable as the upper layer of an overlay.
var stateRoot = "/var/lib/quorate-lab"

// Host finds a host by name.
func (l *Lab) Host(name string) (Host, error) {
	var names []string
	for _, h := range l.Hosts {
		if h.Name == name {
			return h, nil
		}
		names = append(names, h.Name)
	}
	return Host{}, fmt.Errorf("lab %s has no host %q; it has %s", l.Name, name, strings.Join(names, ", "))
}

// Gateway returns this machine's address in the lab's subnet.
func (l *Lab) Gateway() netip.Addr { return addressIn(l.Subnet, 1) }

// backDoor returns a second address of this machine, which is exempt from cuts so that [Lab.Exec] can always reach a VM over SSH.
func (l *Lab) backDoor() netip.Addr { return addressIn(l.Subnet, 254) }

// Prefix is the lab's subnet.
func (l *Lab) Prefix() netip.Prefix { return subnetPrefix(l.Subnet) }

// ConsoleLog returns the path of the file with a host's console output.
func (l *Lab) ConsoleLog(host string) string { return filepath.Join(l.hostDir(host), "console.log") }

func (l *Lab) dir() string                { return filepath.Join(stateRoot, l.Name) }
func (l *Lab) hostDir(host string) string { return filepath.Join(l.dir(), "hosts", host) }

func (o Options) say(format string, args ...any) {
	if o.Progress != nil {
		o.Progress(fmt.Sprintf(format, args...))
	}
}

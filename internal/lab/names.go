package lab

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strings"
)

// maxOfARole is how many hosts of one role fit into a lab's address plan.
const maxOfARole = 9

var nameForm = regexp.MustCompile(`^[a-z]([a-z0-9-]{0,28}[a-z0-9])?$`)

// checkName rejects a name that is not valid for a file, a cluster and an nftables table.
func checkName(name string) error {
	if !nameForm.MatchString(name) {
		return fmt.Errorf("lab name %q: use at most 30 lowercase letters, digits and dashes, starting with a letter", name)
	}
	return nil
}

// planHosts assigns every host its name, role and address: from .11 for control plane nodes, .21 for workers, .31 for etcd and .41 for
// load balancers.
func planHosts(o Options, subnet int) ([]Host, error) {
	var hosts []Host
	for _, group := range []struct {
		count, first       int
		prefix, role, flag string
	}{
		{o.ControlPlanes, 11, "cp", RoleControlPlane, "control-planes"},
		{o.Workers, 21, "w", RoleWorker, "workers"},
		{o.Etcd, 31, "etcd", RoleEtcd, "etcd"},
		{o.LoadBalancers, 41, "lb", RoleLoadBalancer, "load-balancers"},
	} {
		if group.count < 0 || group.count > maxOfARole {
			return nil, fmt.Errorf("lab %s: %d %s: a lab takes 0 to %d", o.Name, group.count, group.flag, maxOfARole)
		}
		for i := range group.count {
			hosts = append(hosts, Host{
				Name:    fmt.Sprintf("%s%d", group.prefix, i+1),
				Role:    group.role,
				Address: addressIn(subnet, byte(group.first+i)),
			})
		}
	}
	if len(hosts) == 0 {
		return nil, fmt.Errorf("lab %s has no hosts: request at least one control plane node", o.Name)
	}
	if most := len(hosts) - o.LoadBalancers; o.Machines < 0 || o.Machines > most {
		return nil, fmt.Errorf("lab %s: cannot make %d hosts virtual machines: it has %d, not counting load balancers", o.Name, o.Machines, most)
	}
	if o.Cloud && o.Machines == 0 {
		return nil, fmt.Errorf("lab %s: only virtual machines can be set up like cloud instances; next: add --vm 1", o.Name)
	}
	if o.SELinux && (o.Machines == 0 || o.Cloud || o.IP != "" && o.IP != "4") {
		return nil, fmt.Errorf("lab %s: --selinux needs --vm, and works neither with --cloud nor with IPv6", o.Name)
	}
	for i := range hosts {
		hosts[i].Packages = o.Packages
	}
	for i := range o.Machines {
		hosts[i].Machine, hosts[i].Cloud, hosts[i].SELinux = true, o.Cloud, o.SELinux
	}
	return hosts, cmp.Or(chooseOS(hosts, o.OS), chooseFamilies(hosts, o), chooseCloudImage(hosts, o))
}

// chooseOS assigns each host its operating system release.
func chooseOS(hosts []Host, asked []string) error {
	for i := range hosts {
		hosts[i].OS = DefaultOS
	}
	for _, ask := range asked {
		name, release, one := strings.Cut(ask, "=")
		if !one {
			name, release = "", ask
		}
		if suites[release] == "" {
			return fmt.Errorf("%q is not a supported operating system for lab hosts; supported: %s",
				release, strings.Join(slices.Sorted(maps.Keys(suites)), ", "))
		}
		found := !one
		for i := range hosts {
			if !one || hosts[i].Name == name {
				hosts[i].OS, found = release, true
			}
		}
		if !found {
			return fmt.Errorf("%s: the lab has no host %q", ask, name)
		}
	}
	return nil
}

func addressIn(subnet int, last byte) netip.Addr {
	return netip.AddrFrom4([4]byte{10, 77, byte(subnet), last})
}

func subnetPrefix(subnet int) netip.Prefix {
	return netip.PrefixFrom(addressIn(subnet, 0), 24)
}

// chooseSubnet picks the first N of 10.77.N.0/24 that no lab has and that
// overlaps none of the machine's own networks.
func chooseSubnet(labs map[int]bool, taken []netip.Prefix) (int, error) {
	for n := 1; n < 255; n++ {
		if !labs[n] && !slices.ContainsFunc(taken, subnetPrefix(n).Overlaps) {
			return n, nil
		}
	}
	return 0, fmt.Errorf("choose subnet: all of 10.77.1.0/24 to 10.77.254.0/24 are in use; remove a lab with `quorate lab down NAME`")
}

// The names of a lab's resources. Interface names are limited to 15 characters; vb-q254-etcd9 has 13.

func bridgeName(subnet int) string               { return fmt.Sprintf("qlab%d", subnet) }
func machineName(subnet int, host string) string { return fmt.Sprintf("q%d-%s", subnet, host) }
func linkName(subnet int, host string) string    { return "vb-" + machineName(subnet, host) }
func cgroupName(subnet int, host string) string  { return tablePrefix + machineName(subnet, host) }
func tableName(lab string) string                { return tablePrefix + lab }

// tablePrefix starts the names of a lab's nftables tables and cgroups.
const tablePrefix = "quorate-lab-"

var (
	bridgeForm = regexp.MustCompile(`^qlab(\d{1,3})$`)
	linkForm   = regexp.MustCompile(`^vb-q(\d{1,3})-[a-z]+\d$`)
	cgroupForm = regexp.MustCompile(`^` + tablePrefix + `q(\d{1,3})-[a-z]+\d(\.scope)?$`)
)

package inspect

import (
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/util/lists"
)

// Listener is a process that listens on a TCP port.
type Listener struct {
	Address string // "" for a wildcard or loopback address
	Port    string
	Process string // untrusted: a process can choose any name
	PID     int
	Unit    string // its systemd service, without ".service"; PodsGroup for a process in a pod
}

// listeners parses the output of ss -Htnp, including the state column. ss prints process names (up to 15 bytes) unescaped, even newlines
// and quotes, so a line that does not parse continues the previous one.
func listeners(text string, owners map[int]string) (out []Listener) {
	var users []string
	established := false
	for _, l := range Lines(text) {
		if at, rest, ok := listening(l); ok {
			out, users, established = append(out, at), append(users, rest), false
		} else if _, is := connected(l); is {
			established = true
		} else if len(users) > 0 && !established {
			users[len(users)-1] += " " + l
		}
	}
	for i, u := range users {
		_, name, _ := strings.Cut(u, `users:(("`)
		out[i].Process, _, _ = strings.Cut(name, `"`)
		out[i].PID = lastPID(u)
		unit, exists := owners[out[i].PID]
		out[i].Unit = unit
		if exited := !exists && len(owners) > 0; exited { // since ss ran, as in a crash loop
			out[i].PID = 0
		}
	}
	return out
}

// splitSocket splits an address as ss prints it. Old versions put no brackets around an IPv6 address.
func splitSocket(s string) (host, port string) {
	i := strings.LastIndex(s, ":")
	if i <= 0 {
		return s, ""
	}
	return strings.Trim(s[:i], "[]"), s[i+1:]
}

// listening parses a line of ss for a listening socket: LISTEN, two numbers and both addresses.
func listening(l string) (at Listener, users string, ok bool) {
	w := strings.Fields(l)
	if len(w) < 5 || w[0] != "LISTEN" || !number(w[1]) || !number(w[2]) || !strings.HasSuffix(w[4], ":*") {
		return at, "", false
	}
	host, port := splitSocket(w[3])
	if _, after, found := strings.Cut(l, w[4]); found {
		users = after
	}
	return Listener{Address: first(IPs([]string{host})), Port: port}, users, host != "" && number(port)
}

// connected parses a line of ss for a connection: ESTAB, two numbers, both addresses, and optionally its processes.
func connected(l string) (to string, ok bool) {
	w := strings.Fields(l)
	if len(w) < 5 || w[0] != "ESTAB" || !number(w[1]) || !number(w[2]) {
		return "", false
	}
	to, port := splitSocket(w[4])
	return net.JoinHostPort(strings.TrimPrefix(to, "::ffff:"), port), number(port)
}

// clients returns the source addresses of incoming connections, by local port.
func clients(text string) map[string][]string {
	out, open := map[string][]string{}, map[string]bool{}
	for _, l := range Lines(text) {
		if at, _, is := listening(l); is {
			open[at.Port] = true
		}
	}
	for _, l := range Lines(text) {
		from, is := connected(l)
		if !is {
			continue
		}
		_, port := splitSocket(strings.Fields(l)[3])
		host, _, _ := net.SplitHostPort(from)
		if open[port] && !slices.Contains(out[port], host) {
			out[port] = append(out[port], host)
		}
	}
	return out
}

func number(s string) bool {
	_, err := strconv.ParseUint(s, 10, 32)
	return err == nil
}

// lastPID returns the PID of the last process on a line of ss, or 0. No process name follows it, so it cannot be forged.
func lastPID(l string) int {
	l, ends := strings.CutSuffix(strings.TrimSpace(l), "))")
	at := strings.LastIndex(l, ",pid=")
	if !ends || at < 0 {
		return 0
	}
	pid, fd, _ := strings.Cut(l[at+len(",pid="):], ",fd=")
	if !number(pid) || !number(fd) {
		return 0
	}
	n, _ := strconv.Atoi(pid)
	return n
}

// peers returns the host:port of each connection of a process, from the output of ss.
func peers(text string, pid int) []string {
	return peersIf(text, func(l string) bool { return pid != 0 && lastPID(l) == pid })
}

// peersOf is like peers, for all processes with the given name.
func peersOf(text, process string) []string {
	return peersIf(text, func(l string) bool { return strings.Contains(l, ` users:(("`+process+`",pid=`) })
}

func peersIf(text string, whose func(line string) bool) (out []string) {
	for _, l := range Lines(text) {
		if to, is := connected(l); is && whose(l) {
			out = append(out, to)
		}
	}
	return lists.Set(out)
}

// owners returns the systemd service of each process, from lines of the form "/proc/PID/cgroup:HIERARCHY:CONTROLLERS:PATH". If the host
// is itself a container, the paths are prefixed with the cgroup of its PID 1. Users can create cgroups with any name, but only below
// user.slice.
func owners(text string) map[int]string {
	prefix := ""
	paths := map[int][]string{}
	for _, l := range Lines(text) {
		w := strings.SplitN(l, ":", 4)
		if len(w) != 4 {
			continue
		}
		pid, err := strconv.Atoi(strings.TrimSuffix(strings.TrimPrefix(w[0], "/proc/"), "/cgroup"))
		if err != nil {
			continue
		}
		if above, is := strings.CutSuffix(w[3], "/init.scope"); pid == 1 && is {
			prefix = above
		}
		paths[pid] = append(paths[pid], w[3])
	}
	out := map[int]string{}
	for pid, of := range paths {
		out[pid] = "" // it exists, even if it is in no service
		for _, p := range of {
			if unit := serviceOf(strings.TrimPrefix(p, prefix)); unit != "" {
				out[pid] = unit
			}
		}
	}
	return out
}

// PodsGroup is the cgroup in which the kubelet runs all pods, with either cgroup driver
// (https://kubernetes.io/docs/concepts/architecture/cgroups/).
const PodsGroup = "kubepods"

// serviceOf returns the service that a cgroup belongs to.
func serviceOf(path string) string {
	groups := strings.Split(strings.Trim(path, "/"), "/")
	switch {
	case strings.TrimSuffix(groups[0], ".slice") == "user":
		return ""
	case strings.Contains(path, PodsGroup): // below containerd's service if only the kubelet uses the systemd cgroup driver
		return PodsGroup
	}
	for _, g := range groups {
		if unit, is := strings.CutSuffix(g, ".service"); is {
			return unit
		}
	}
	return ""
}

// near parses the destinations of routes.
func near(routes string) (out []netip.Prefix) {
	for _, l := range Lines(routes) {
		to, _, _ := strings.Cut(l, " ")
		if to == "default" && strings.Contains(l, " scope link") {
			to = "0.0.0.0/0"
		}
		if p, err := netip.ParsePrefix(to); err == nil {
			out = append(out, p)
		} else if a, err := netip.ParseAddr(to); err == nil {
			out = append(out, netip.PrefixFrom(a, a.BitLen()))
		}
	}
	return out
}

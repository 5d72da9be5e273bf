package artifact

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/lists"
)

// File is one artifact in the store.
type File struct {
	Name string // kubelet, images-systemd.tar, …
	host.Blob
}

// Event reports the progress of a fetch.
type Event struct {
	Component string        // kubernetes, etcd, …
	What      string        // wait | download | checksum | build | image | damaged | cached | conda | debian | done
	Text      string        // what just happened: a module, a package, a file
	N, M      int           // N of M units of What; M is 0 when the end is not known
	Elapsed   time.Duration // since work on this component began
}

// Source adds artifacts to the store. Both methods reuse what is already there and fetch only the rest. They are safe to kill at any
// time, and to run in several processes at once.
type Source interface {
	// Fetch returns the named binaries for linux/arch, in the order of names.
	Fetch(ctx context.Context, v Versions, arch string, names []string, progress func(Event)) ([]File, error)
	// Images returns one OCI-layout tar, images-<set>.tar, with the named images (see SystemdImages and KubeadmImages) for linux/arch.
	Images(ctx context.Context, v Versions, arch, set string, images []string, progress func(Event)) (File, error)
}

// SystemdNames lists the binaries that hosts of the systemd flavour need.
func SystemdNames() []string {
	return append([]string{"kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet", "kube-proxy"}, ofAllFlavours...)
}

var ofAllFlavours = []string{
	"kubectl", "etcd", "etcdctl", "etcdutl",
	"containerd", "containerd-shim-runc-v2", "ctr", "runc",
	"bridge", "loopback", "host-local", "portmap", "firewall", "ptp",
	"crictl",
}

// KubeadmNames lists the binaries that hosts of the kubeadm flavour need; the control plane and kube-proxy run from images. etcd's
// binaries are included so that a recovery can read the log of a stopped member.
func KubeadmNames() []string { return append([]string{"kubeadm", "kubelet"}, ofAllFlavours...) }

// group is the binaries that come from one release of a component.
type group struct {
	component string
	v         Versions
	names     []string
}

// byComponent groups names by the release they come from, in the order in which those are first named.
func byComponent(v Versions, names []string) (groups []group, err error) {
	for _, n := range names {
		c, from := componentOf(n), v.providing(n)
		if c == "" {
			known := slices.Concat(lists.Map(recipes, recipe.programs)...)
			return nil, fmt.Errorf("unknown artifact %q; known artifacts: %s", n, strings.Join(known, ", "))
		}
		if i := slices.IndexFunc(groups, func(g group) bool { return g.component == c && g.v == from }); i >= 0 {
			groups[i].names = lists.Add(groups[i].names, n)
		} else {
			groups = append(groups, group{c, from, []string{n}})
		}
	}
	return groups, nil
}

// Parts returns the number of separate fetches for these binaries and image sets. An Event's Component names one of them.
func Parts(programs []string, sets ...string) int {
	parts := map[string]bool{}
	for _, p := range programs {
		parts[componentOf(p)] = true
	}
	for _, s := range sets {
		if s != "" {
			parts["images-"+s] = true
		}
	}
	return len(parts)
}

// componentOf returns the component that a binary belongs to, or "".
func componentOf(program string) string {
	r, _ := lists.Find(recipes, func(r recipe) bool { return slices.Contains(r.programs(), program) })
	return r.component
}

// eachComponent calls get once for each release of a component, and returns the named binaries in order.
func eachComponent(v Versions, names []string,
	get func(component string, v Versions, names []string) (map[string]File, error)) ([]File, error) {
	groups, err := byComponent(v, names)
	if err != nil {
		return nil, err
	}
	all := map[string]File{}
	for _, g := range groups {
		files, err := get(g.component, g.v, g.names)
		if err != nil {
			return nil, err
		}
		for _, n := range g.names {
			all[n] = files[n]
		}
	}
	return lists.Map(names, func(n string) File { return all[n] }), nil
}

// telling reports an Event for one component.
type telling func(what, text string, n, m int)

// teller returns a telling that stamps events with the component and the time since this call.
func teller(component string, progress func(Event)) telling {
	start := time.Now()
	return func(what, text string, n, m int) {
		if progress != nil {
			progress(Event{Component: component, What: what, Text: text, N: n, M: m, Elapsed: time.Since(start)})
		}
	}
}

// NewSource returns the source that spec.artifacts names: auto (also ""), debian, modules or upstream. trust applies to downloads.
// beside is the directory in which auto looks for a bundle, or "".
func NewSource(kind string, store *Store, trust Trust, beside string) (Source, error) {
	switch kind {
	case "modules":
		return NewModules(store), nil
	case "", "auto", Debian, "upstream":
		u, err := NewUpstream(store, trust)
		if err != nil || kind == "upstream" {
			return u, err
		}
		return &Auto{store: store.For(kind), beside: beside, upstream: u, conda: findConda(store), debian: findDebian(store),
			modules: NewModules(store),
			pinned:  slices.ContainsFunc(slices.Collect(maps.Keys(trust.Checksums)), func(of string) bool { return !ofPlugin(of) })}, nil
	}
	return nil, fmt.Errorf("artifacts.source %q: expected auto, debian, modules or upstream", kind)
}

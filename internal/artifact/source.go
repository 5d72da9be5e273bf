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

// File is one artefact in the store.
type File struct {
	Name string // kubelet, images-systemd.tar, …
	host.Blob
}

// Event tells how far a fetch is.
type Event struct {
	Component string        // kubernetes, etcd, …
	What      string        // wait | download | checksum | build | image | damaged | cached | conda | debian | done
	Text      string        // what just happened: a module, a package, a file
	N, M      int           // N of M units of What; M is 0 when the end is not known
	Elapsed   time.Duration // since this component was begun
}

// Source brings artefacts into the store. Both methods return at once what is
// there already, do the missing rest, and may be killed at any moment or run
// beside another process without harm.
type Source interface {
	// Fetch returns the named programs for linux/arch, in the order of names.
	Fetch(ctx context.Context, v Versions, arch string, names []string, progress func(Event)) ([]File, error)
	// Images returns one OCI-layout tar, images-<set>.tar, with the named
	// images (see ImageNames) for linux/arch.
	Images(ctx context.Context, v Versions, arch, set string, images []string, progress func(Event)) (File, error)
}

// SystemdNames lists the programs that hosts of the systemd flavour run.
func SystemdNames() []string {
	return append([]string{"kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet", "kube-proxy"}, ofAllFlavours...)
}

var ofAllFlavours = []string{
	"kubectl", "etcd", "etcdctl", "etcdutl",
	"containerd", "containerd-shim-runc-v2", "ctr", "runc",
	"bridge", "loopback", "host-local", "portmap", "firewall", "ptp",
	"crictl",
}

// KubeadmNames lists the programs that hosts of the kubeadm flavour have: those
// of the control plane and kube-proxy are in images there. With etcd's own a
// recovery reads the log of a member that does not run.
func KubeadmNames() []string { return append([]string{"kubeadm", "kubelet"}, ofAllFlavours...) }

// byComponent groups names by the component they belong to, in the order the
// components are first named.
func byComponent(names []string) (order []string, groups map[string][]string, err error) {
	groups = map[string][]string{}
	for _, n := range names {
		c := componentOf(n)
		if c == "" {
			known := slices.Concat(lists.Map(recipes, recipe.programs)...)
			return nil, nil, fmt.Errorf("unknown artifact %q; known artifacts: %s", n, strings.Join(known, ", "))
		}
		if groups[c] == nil {
			order = append(order, c)
		}
		groups[c] = lists.Add(groups[c], n)
	}
	return order, groups, nil
}

// Parts is in how many parts programs and sets of images are brought into the
// store: an Event's Component names one.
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

// componentOf names the component a program belongs to, "" when unknown.
func componentOf(program string) string {
	r, _ := lists.Find(recipes, func(r recipe) bool { return slices.Contains(r.programs(), program) })
	return r.component
}

// eachComponent gives the named programs in their order; get brings those of one component.
func eachComponent(names []string, get func(component string, names []string) (map[string]File, error)) ([]File, error) {
	order, groups, err := byComponent(names)
	if err != nil {
		return nil, err
	}
	all := map[string]File{}
	for _, c := range order {
		files, err := get(c, groups[c])
		if err != nil {
			return nil, err
		}
		maps.Copy(all, files)
	}
	return lists.Map(names, func(n string) File { return all[n] }), nil
}

// telling makes an event of what happens to one component.
type telling func(what, text string, n, m int)

// teller stamps events of one component with the time since its begin.
func teller(component string, progress func(Event)) telling {
	start := time.Now()
	return func(what, text string, n, m int) {
		if progress != nil {
			progress(Event{Component: component, What: what, Text: text, N: n, M: m, Elapsed: time.Since(start)})
		}
	}
}

// NewSource makes the source that spec.artifacts names: auto (also ""), debian, modules,
// or upstream, which downloads as trust says. beside is the folder in which auto
// looks for a bundle; "": none.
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

package artifact

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/util/lists"
)

// Upstream is a Source that downloads the projects' official release files and images, directly or from mirrors. It accepts a file only
// if it matches the pinned checksum, or the one that the project publishes over HTTPS.
type Upstream struct {
	store   *Store
	bases   map[string]string // upstream host → base URL
	origins map[string]string // the same without mirrors; only these are trusted for checksums
	pins    map[string]string
	client  *http.Client
	local   *Modules // for the test image, which nobody publishes
	pause   time.Duration
}

// upstreamBases are the base URLs of releases, by host name. A mirror replaces one of them.
var upstreamBases = map[string]string{
	"dl.k8s.io":       "https://dl.k8s.io",
	"github.com":      "https://github.com",
	"registry.k8s.io": "https://registry.k8s.io",
	"docker.io":       "https://docker.io",
	"ghcr.io":         "https://ghcr.io",
	"quay.io":         "https://quay.io",
}

// NewUpstream returns a source that downloads into store, with the mirrors and checksums in trust (spec.artifacts.baseURLs and
// checksums).
func NewUpstream(store *Store, trust Trust) (*Upstream, error) {
	bases, plain, baseURLs := maps.Clone(upstreamBases), map[string]bool{}, trust.BaseURLs
	for _, host := range slices.Sorted(maps.Keys(baseURLs)) {
		if bases[host] == "" {
			return nil, fmt.Errorf("artifacts.baseURLs: unknown host %q; known hosts: %s", host, strings.Join(slices.Sorted(maps.Keys(bases)), ", "))
		}
		base := strings.TrimSuffix(baseURLs[host], "/")
		u, err := url.Parse(base)
		if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.User != nil {
			return nil, fmt.Errorf("artifacts.baseURLs.%s is not a URL of the form https://mirror.example.com/path", host)
		}
		plain[u.Host] = plain[u.Host] || u.Scheme == "http"
		bases[host] = base
	}
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.ResponseHeaderTimeout = 30 * time.Second
	return &Upstream{store: store, bases: bases, origins: upstreamBases, pins: trust.Checksums,
		client: &http.Client{Transport: secured{transport, plain}},
		local:  NewModules(store), pause: 2 * time.Second}, nil
}

// offer describes where a project publishes a component's binaries.
type offer struct {
	component string
	host      string
	// url and sums are paths on host, with the placeholders {v} for the version, {arch} for the architecture and {name} for the binary.
	url, sums string
	// archive means that url is a tar.gz that contains the binaries.
	archive bool
}

// releases are the components that are published as files. containerd's static build is used, because it runs on hosts with any C
// library.
var releases = []offer{
	{"kubernetes", "dl.k8s.io", "/release/v{v}/bin/linux/{arch}/{name}", "/release/v{v}/bin/linux/{arch}/{name}.sha256", false},
	{"etcd", "github.com", "/etcd-io/etcd/releases/download/v{v}/etcd-v{v}-linux-{arch}.tar.gz",
		"/etcd-io/etcd/releases/download/v{v}/SHA256SUMS", true},
	{"containerd", "github.com", "/containerd/containerd/releases/download/v{v}/containerd-static-{v}-linux-{arch}.tar.gz",
		"/containerd/containerd/releases/download/v{v}/containerd-static-{v}-linux-{arch}.tar.gz.sha256sum", true},
	{"runc", "github.com", "/opencontainers/runc/releases/download/v{v}/runc.{arch}",
		"/opencontainers/runc/releases/download/v{v}/runc.sha256sum", false},
	{"cni", "github.com", "/containernetworking/plugins/releases/download/v{v}/cni-plugins-linux-{arch}-v{v}.tgz",
		"/containernetworking/plugins/releases/download/v{v}/cni-plugins-linux-{arch}-v{v}.tgz.sha256", true},
	{"crictl", "github.com", "/kubernetes-sigs/cri-tools/releases/download/v{v}/crictl-v{v}-linux-{arch}.tar.gz",
		"/kubernetes-sigs/cri-tools/releases/download/v{v}/crictl-v{v}-linux-{arch}.tar.gz.sha256", true},
	{"coredns", "github.com", "/coredns/coredns/releases/download/v{v}/coredns_{v}_linux_{arch}.tgz",
		"/coredns/coredns/releases/download/v{v}/coredns_{v}_linux_{arch}.tgz.sha256", true},
}

func releaseOf(component string) (offer, bool) {
	return lists.Find(releases, func(r offer) bool { return r.component == component })
}

// Fetch downloads the named binaries that are not in the store yet.
func (u *Upstream) Fetch(ctx context.Context, v Versions, arch string, names []string, progress func(Event)) ([]File, error) {
	return eachComponent(v, names, func(c string, v Versions, names []string) (map[string]File, error) {
		r, ok := releaseOf(c)
		if !ok {
			return nil, fmt.Errorf("%s is not published as a file; request its image, or set artifacts.source: modules", c)
		}
		version := strings.TrimPrefix(v.Get(c), "v")
		files, err := u.component(ctx, r, version, arch, names, progress)
		if err != nil {
			return nil, fmt.Errorf("download %s %s: %w", c, version, err)
		}
		return files, nil
	})
}

// component downloads the named binaries of one release, unless the store has them.
func (u *Upstream) component(ctx context.Context, r offer, version, arch string, names []string,
	progress func(Event)) (map[string]File, error) {
	tell := teller(r.component, progress)
	key := r.key(version, arch)
	lookup := func() (map[string]File, []string, error) { return u.lookup(r, version, arch, names, tell) }
	return u.store.complete(ctx, key, names, "downloading", tell, lookup, func(w *work, have map[string]File, missing []string) error {
		for start := time.Now(); len(missing) > 0; {
			made, from, err := u.take(ctx, r, version, arch, missing, w.dir, tell)
			if err != nil {
				return err
			}
			if err := u.store.record(key, time.Since(start), origin{from: from}, made...); err != nil {
				return err
			}
			var now map[string]File
			if now, missing, err = lookup(); err != nil {
				return err
			}
			maps.Copy(have, now)
		}
		return nil
	})
}

// lookup searches the store for the binaries of a release. A pin also applies to files that were downloaded before it was set.
func (u *Upstream) lookup(r offer, version, arch string, names []string, tell telling) (map[string]File, []string, error) {
	return u.store.lookupOf(r.key(version, arch), names, tell, func(name string, got Record) bool {
		file, _ := r.at(version, arch, name)
		pin := u.pin(file)
		return pin == "" || r.archive && pin == got.From || !r.archive && pin == got.SHA256
	})
}

// pinnedBinaries returns the named binaries from the store, or nil unless each has a pin and matches it.
func (u *Upstream) pinnedBinaries(component, version, arch string, names []string, tell telling) (map[string]File, error) {
	r, ok := releaseOf(component)
	for _, name := range names {
		if file, _ := r.at(version, arch, name); !ok || u.pin(file) == "" {
			return nil, nil
		}
	}
	have, missing, err := u.lookup(r, version, arch, names, tell)
	if len(missing) > 0 {
		return nil, err
	}
	return have, err
}

func (r offer) key(version, arch string) Key {
	return Key{Source: "upstream", Component: r.component, Version: version, Arch: arch, Recipe: r.url}
}

// at returns the host and path of the file that contains a binary, and the path of its checksum file on that host. For a release that
// predates such files, that is the path of the file itself.
func (r offer) at(version, arch, program string) (file, sums string) {
	fill := strings.NewReplacer("{v}", version, "{arch}", arch, "{name}", program)
	if !release.PublishesSHA256(r.component, version) {
		r.sums = r.url
	}
	return r.host + fill.Replace(r.url), fill.Replace(r.sums)
}

// take downloads one release file and adds its binaries to the store, including at least the first missing one. from is the download's
// digest.
func (u *Upstream) take(ctx context.Context, r offer, version, arch string, missing []string, dir string, tell telling) (made []File,
	from string, err error) {
	file, sums := r.at(version, arch, missing[0])
	url := u.bases[r.host] + strings.TrimPrefix(file, r.host)
	want, err := u.expected(ctx, file, sums, tell)
	if err != nil {
		return nil, "", err
	}
	part := filepath.Join(u.store.root, "download", want+".part")
	if err := u.download(ctx, u.client, url, want, part, tell); err != nil {
		return nil, "", err
	}
	defer os.Remove(part)
	if !r.archive {
		f, err := u.store.add(missing[0], part)
		return []File{f}, want, err
	}
	of, _ := recipeOf(r.component) // all releases have one
	found, err := extract(part, of.programs(), dir)
	if err != nil {
		return nil, "", fmt.Errorf("unpack %s: %w", url, err)
	}
	for _, n := range missing {
		if !slices.Contains(found, n) {
			return nil, "", fmt.Errorf("unpack %s: it does not contain %s", url, n)
		}
	}
	for _, n := range found {
		f, err := u.store.add(n, filepath.Join(dir, n))
		if err != nil {
			return nil, "", err
		}
		made = append(made, f)
	}
	return made, want, nil
}

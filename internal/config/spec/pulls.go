package spec

import (
	"net/url"
	"regexp"
	"strings"

	"quorate.dev/quorate/internal/config/feature"
)

// ImagePulls configures how containerd reaches registries. A change restarts containerd, but no containers.
type ImagePulls struct {
	// Mirror URLs by registry, such as docker.io, or _default for all others. They are tried in order, and then the registry itself.
	Mirrors map[string]Values `json:"mirrors,omitempty"`
	// The URL of an HTTP proxy, without credentials, such as http://proxy.example.com:3128.
	Proxy string `json:"proxy,omitempty"`
	// Names, domains, addresses and CIDR ranges that are reached without the proxy. The cluster's own are added.
	NoProxy []string `json:"noProxy,omitempty"`
}

var (
	registryName = regexp.MustCompile(`^(_default|[a-z0-9][-a-z0-9.]*(:[0-9]+)?)$`)
	noProxyEntry = regexp.MustCompile(`^[-\w.:/*\[\]]+$`)
	pullURL      = regexp.MustCompile(`^https?://[-\w.:\[\]]+(/[-\w./~%+:]*)?$`)
)

// validateImagePulls prints no values, because a mistaken one may contain a password.
func validateImagePulls(r *report, s Spec) {
	const path = "spec.imagePulls"
	p := s.ImagePulls
	if p == nil {
		return
	}
	r.require(feature.ImagePulls, path, "a file without this key")
	for _, name := range sorted(p.Mirrors) {
		here := child(path+".mirrors", name)
		if !registryName.MatchString(name) {
			r.bad(path+".mirrors", "keys such as docker.io, registry.example.com:5000 or _default", "has a key that is not a registry's name")
			continue
		}
		if len(p.Mirrors[name]) == 0 {
			r.bad(here, "at least one URL", "is empty")
		}
		for _, mirror := range p.Mirrors[name] {
			validatePullURL(r, here, mirror, "https://mirror.example.com")
		}
	}
	if p.Proxy != "" {
		validatePullURL(r, path+".proxy", p.Proxy, "http://proxy.example.com:3128")
	} else if len(p.NoProxy) > 0 {
		r.warn(Unused, path+".noProxy", "a URL in "+path+".proxy", "has no effect without a proxy")
	}
	for i, entry := range p.NoProxy {
		if !noProxyEntry.MatchString(entry) || strings.Contains(entry, "//") {
			r.bad(item(path+".noProxy", i), "an entry such as .example.com or 10.0.0.0/8", "is not a single name, address or CIDR range")
		}
	}
	for i, h := range s.Hosts {
		if h.CRISocket != "" {
			r.warn(Unused, item("spec.hosts", i)+".criSocket", "the same settings in that runtime", path+" has no effect on a host's own runtime")
		}
	}
}

func validatePullURL(r *report, path, s, example string) {
	if strings.Contains(s, "@") {
		r.bad(path, "a URL without credentials; put those in a drop-in on the hosts",
			"contains a user name or password, and the file is copied into the cluster")
	} else if u, err := url.Parse(s); err != nil || u.Hostname() == "" || !pullURL.MatchString(s) {
		r.bad(path, "a URL such as "+example, "is not a plain HTTP(S) URL")
	}
}

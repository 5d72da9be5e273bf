package spec

import (
	"net/url"
	"regexp"
	"slices"
	"strings"
)

var (
	componentVersion = regexp.MustCompile(`^v?\d+\.\d+(\.\d+)?(-[0-9A-Za-z.-]+)?$`)
	sha256Form       = regexp.MustCompile(`^[0-9a-f]{64}$`)
)

// ArtifactKeys are the keys that spec.artifacts.baseURLs and versions may have.
func ArtifactKeys() (hosts, components []string) {
	return tagged[Artifacts]("BaseURLs", "keys"), tagged[Artifacts]("Versions", "keys")
}

// repositoryName matches a registry with an optional port and path.
var repositoryName = regexp.MustCompile(`^[a-z0-9]([a-z0-9.-]*[a-z0-9])?(:[0-9]{1,5})?(/[a-z0-9]+([._-]+[a-z0-9]+)*)*$`)

func validateRepository(r *report, c *Cluster) {
	if s := c.Spec.ImageRepository; s != "" && !repositoryName.MatchString(s) {
		r.bad("spec.imageRepository", "a registry and a path in it, such as registry.example.com/k8s, without https:// and without a tag",
			"%s is not valid", shown(s))
	}
}

func validateArtifacts(r *report, a Artifacts, plugin bool) {
	const path = "spec.artifacts"
	hosts, components := ArtifactKeys()
	for _, host := range sorted(a.BaseURLs) {
		here := child(path+".baseURLs", host)
		if !slices.Contains(hosts, host) {
			r.bad(here, oneOf(hosts), "unknown host%s", didYouMean(host, hosts))
			continue
		}
		validateBaseURL(r, here, a.BaseURLs[host])
	}
	for _, name := range sorted(a.Versions) {
		here, version := child(path+".versions", name), a.Versions[name]
		switch {
		case name == "kubernetes":
			r.note(Issue{Path: here, Problem: "this is set by spec.kubernetes.version", Next: "remove it"})
		case !slices.Contains(components, name):
			r.bad(here, oneOf(components), "unknown component%s", didYouMean(name, components))
		case version == "":
			r.bad(here, "a version", "missing")
		case !componentVersion.MatchString(version):
			r.bad(here, "a version such as 3.6.8", "%s is not a version", shown(version))
		}
	}
	for _, of := range sorted(a.Checksums) {
		here, sum := child(path+".checksums", of), a.Checksums[of]
		host, file, _ := strings.Cut(of, "/")
		switch {
		case !slices.Contains(hosts, host) || file == "":
			r.bad(here, "the upstream location, such as dl.k8s.io/release/v1.36.3/bin/linux/amd64/kubelet",
				"%s is not under %s", shown(of), oneOf(hosts))
		case !sha256Form.MatchString(sum):
			r.bad(here, "64 hexadecimal digits (0-9, a-f)", "%s is not a SHA-256", shown(sum))
		}
	}
	if a.Source == "modules" && !plugin { // a network plugin is always downloaded
		unused := map[string]int{"baseURLs": len(a.BaseURLs), "checksums": len(a.Checksums)}
		for _, key := range sorted(unused) {
			if unused[key] > 0 {
				r.warn(Unused, path+"."+key, "source: upstream", "has no effect: binaries built from Go modules are not downloaded from there")
			}
		}
	}
}

// validateBaseURL checks a mirror's URL. It never prints one that may contain a password.
func validateBaseURL(r *report, path, s string) {
	u, err := url.Parse(s)
	switch {
	case err == nil && u.User != nil, strings.Contains(s, "@"):
		r.bad(path, "a URL without credentials; if the mirror requires them, use a proxy on this machine (HTTPS_PROXY)",
			"contains a user name or password, and the file is copied into the cluster")
	case err == nil && (u.RawQuery != "" || u.ForceQuery || u.Fragment != ""):
		r.bad(path, "a URL that a path can be appended to", "contains a query or a fragment")
	case err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Host == "":
		r.bad(path, "https://…, or http://… for files whose checksums are pinned", "%s is not an HTTP(S) URL", shown(s))
	}
}

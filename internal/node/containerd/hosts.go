package containerd

import (
	"fmt"
	"maps"
	"net"
	"net/url"
	"slices"
	"strings"

	"github.com/pelletier/go-toml/v2"

	"quorate.dev/quorate/internal/util/lists"
)

// HostsFile is the name of a registry's configuration in its hosts directory.
const HostsFile = "hosts.toml"

// MirrorHosts returns a hosts.toml with mirrors. containerd appends /v2 to those whose path lacks it.
func MirrorHosts(mirrors []string) (text string) {
	for _, mirror := range lists.Add(nil, mirrors...) {
		text += hostTable(mirror, strings.Contains(parseEndpoint(mirror).Path, "/v2/"), nil)
	}
	return text
}

// hostTable returns one host of a hosts.toml. tls is in the form of the inline tables.
func hostTable(endpoint string, completePath bool, tls map[string]any) string {
	text := fmt.Sprintf("[host.%q]\n  capabilities = [\"pull\", \"resolve\"]\n", endpoint)
	if completePath {
		text += "  override_path = true\n"
	}
	if tls["insecure_skip_verify"] == true {
		text += "  skip_verify = true\n"
	}
	if ca := texts(tls["ca_file"]); len(ca) == 1 {
		text += fmt.Sprintf("  ca = %q\n", ca[0])
	}
	if pair := texts(tls["cert_file"], tls["key_file"]); len(pair) == 2 {
		text += fmt.Sprintf("  client = [[%q, %q]]\n", pair[0], pair[1])
	}
	return text
}

// parseEndpoint adds the scheme that containerd assumes. An invalid endpoint has no host.
func parseEndpoint(endpoint string) *url.URL {
	if !strings.Contains(endpoint, "://") {
		if IsLocal("http://" + endpoint) {
			return parseEndpoint("http://" + endpoint)
		}
		endpoint = "https://" + endpoint
	}
	if u, err := url.Parse(endpoint); err == nil {
		return u
	}
	return &url.URL{}
}

// Hostname returns the host of a registry, mirror or proxy, without its port.
func Hostname(endpoint string) string { return parseEndpoint(endpoint).Hostname() }

// IsLocal reports whether a registry, mirror or proxy is on loopback.
func IsLocal(endpoint string) bool {
	name := Hostname(endpoint)
	return name == "localhost" || net.ParseIP(name).IsLoopback()
}

// InlineHosts converts the inline mirrors and TLS settings, which cannot be combined with config_path, to a hosts.toml for each registry.
func (r Registries) InlineHosts() map[string]string {
	out := map[string]string{}
	for _, name := range lists.Set(slices.AppendSeq(slices.Clone(r.Names), maps.Keys(r.Mirrors))) {
		endpoints, listed := r.Mirrors[name]
		if !listed {
			endpoints = r.Mirrors["*"]
		}
		if parseEndpoint(name).Host != name || strings.HasPrefix(name, ".") || !slices.Contains(r.Names, name) && r.Mirrors["*"] == nil {
			continue
		}
		if name != "docker.io" && customized(name, r.tls[name]) {
			endpoints = append(slices.Clone(endpoints), "https://"+name)
		}
		if name == "*" {
			name = "_default"
		}
		for _, endpoint := range lists.Add(nil, lists.Map(endpoints, func(e string) string { return parseEndpoint(e).String() })...) {
			if u := parseEndpoint(endpoint); u.Host != "" {
				out[name] += hostTable(endpoint, len(u.Path) > 1, table(r.tls[u.Host]))
			}
		}
	}
	return out
}

// addInline records the TLS settings, credentials and headers of a registry table.
func (r *Registries) addInline(registry map[string]any) {
	login := func(name string, auth any) {
		if customized(name, auth) {
			r.logins[name] = map[string]any{"auth": auth}
		}
	}
	for name, config := range table(registry["configs"]) {
		login(name, table(config)["auth"])
		if tls := table(config)["tls"]; tls != nil {
			r.tls[name] = tls
		}
	}
	for endpoint, auth := range table(registry["auths"]) {
		login(parseEndpoint(endpoint).Host, auth)
	}
	maps.Copy(r.headers, table(registry["headers"]))
}

// Logins returns a drop-in for containerd 2 with the credentials and headers, or nil if there are none.
func (r Registries) Logins() ([]byte, error) {
	if len(r.logins)+len(r.headers) == 0 {
		return nil, nil
	}
	type t = map[string]any
	registry := t{"configs": r.logins, "headers": r.headers}
	return toml.Marshal(t{"version": 3, "plugins": t{"io.containerd.cri.v1.images": t{"registry": registry}}})
}

// TLSFiles returns the CAs, client certificates and keys that a hosts.toml names.
func TLSFiles(text string) (paths []string) {
	root := parse(text)
	for _, h := range append(slices.Collect(maps.Values(table(root["host"]))), root) {
		paths = append(paths, texts(table(h)["ca"], table(h)["client"])...)
	}
	return lists.Set(paths)
}

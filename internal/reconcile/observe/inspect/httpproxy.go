package inspect

import (
	"net/url"
	"strings"

	"golang.org/x/net/http/httpproxy"
)

// ProxyVariables holds what a process's environment says about an HTTP proxy. The proxy's URL may contain a password, and is not read.
type ProxyVariables struct {
	Set     bool
	NoProxy string
}

// Covers reports whether the process would send its requests for an endpoint (host:port) to the proxy.
func (p ProxyVariables) Covers(endpoint string) bool {
	config := httpproxy.Config{HTTPSProxy: "proxy", NoProxy: p.NoProxy}
	proxy, _ := config.ProxyFunc()(&url.URL{Scheme: "https", Host: endpoint}) // that value is valid
	return p.Set && proxy != nil
}

// readProxyVariables parses lines of PROGRAM:NAME=VALUE. As in Go, NO_PROXY takes precedence over no_proxy.
func readProxyVariables(text string) map[string]ProxyVariables {
	out := map[string]ProxyVariables{}
	for _, line := range Lines(text) {
		binary, variable, _ := strings.Cut(line, ":")
		p := out[binary]
		switch name, value, _ := strings.Cut(variable, "="); {
		case strings.EqualFold(name, "https_proxy"):
			p.Set = true
		case name == "NO_PROXY", p.NoProxy == "":
			p.NoProxy = value
		}
		out[binary] = p
	}
	return out
}

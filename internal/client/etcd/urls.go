package etcd

import (
	"net"
	"net/url"
)

// HostOf returns the host part of a URL or of host:port, and any other text as it is.
func HostOf(address string) string {
	if u, err := url.Parse(address); err == nil && u.Host != "" {
		return u.Hostname()
	}
	if name, _, err := net.SplitHostPort(address); err == nil {
		return name
	}
	return address
}

// OnLoopback reports whether a URL can be reached only from its own host.
func OnLoopback(url string) bool {
	return HostOf(url) == "localhost" || net.ParseIP(HostOf(url)).IsLoopback()
}

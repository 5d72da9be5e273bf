// Package ownetcd tells the etcd cluster behind an API server's --etcd-servers from others on the same hosts, such as a separate one
// for Events.
package ownetcd

import (
	"net/url"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/util/lists"
)

// Cluster is what is known about the cluster's own etcd. Any field may be empty.
type Cluster struct {
	Servers    []string // the values of --etcd-servers
	Overrides  []string // the values of --etcd-servers-overrides
	MemberURLs []string // the peer and client URLs in the member list
}

// Candidate is an etcd process, or a unit that fails to start one.
type Candidate interface {
	// Flag returns the value of a flag, or "".
	Flag(name string) string
	Running() bool
}

// Members returns those of a host's candidates that may be members of the cluster. If there are several, they cannot be told apart.
func Members[T Candidate](c Cluster, all []T) []T {
	servers, others := split(c.Servers...), c.otherServers()
	clients := func(p T) []string { return split(p.Flag("advertise-client-urls"), p.Flag("listen-client-urls")) }
	advertised := func(p T) []string {
		return split(p.Flag("advertise-client-urls"), p.Flag("initial-advertise-peer-urls"))
	}
	tests := []func(T) bool{
		func(p T) bool { return overlap(clients(p), servers) },
		func(p T) bool { return overlap(lists.Map(clients(p), port), lists.Map(servers, port)) },
	}
	possible := func(p T) bool { return !overlap(clients(p), others) }
	if len(c.MemberURLs) > 0 { // it also holds if the API server connects through a proxy
		tests = []func(T) bool{func(p T) bool { return overlap(advertised(p), c.MemberURLs) }}
		possible = func(p T) bool { return len(advertised(p)) == 0 } // it may have a configuration file
	}
	for _, test := range tests {
		found := lists.Where(all, test)
		if running := lists.Where(found, T.Running); len(running) > 0 {
			return running
		} else if len(found) > 0 {
			return found
		}
	}
	return lists.Where(all, possible)
}

// otherServers returns the URLs that only --etcd-servers-overrides has. Each override has the form GROUP/RESOURCE#URL;URL.
func (c Cluster) otherServers() (urls []string) {
	for _, override := range split(c.Overrides...) {
		_, servers, _ := strings.Cut(override, "#")
		urls = append(urls, strings.Split(servers, ";")...)
	}
	return lists.Without(urls, split(c.Servers...))
}

// Elsewhere returns the resources that --etcd-servers-overrides sends to other servers, and whether they are only Events.
func (c Cluster) Elsewhere() (resources []string, onlyEvents bool) {
	others := c.otherServers()
	for _, override := range split(c.Overrides...) {
		if resource, servers, _ := strings.Cut(override, "#"); overlap(strings.Split(servers, ";"), others) {
			resources = lists.Add(resources, strings.TrimPrefix(resource, "/"))
		}
	}
	return resources, len(lists.Without(resources, []string{"events", "events.k8s.io/events"})) == 0
}

// OverrideImpact says what an etcd in --etcd-servers-overrides means for the cluster.
const OverrideImpact = "quorate neither backs up nor manages that etcd, and from Kubernetes 1.34 the API server is not ready without it"

// split returns the items of comma-separated lists.
func split(values ...string) []string {
	return strings.Fields(strings.ReplaceAll(strings.Join(values, ","), ",", " "))
}

func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(s string) bool { return s != "" && slices.Contains(b, s) })
}

func port(server string) string {
	u, err := url.Parse(server)
	if err != nil {
		return ""
	}
	return u.Port()
}

package podnetwork

import (
	"context"
	"encoding/base64"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"time"

	"golang.org/x/net/dns/dnsmessage"
	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/lists"
)

const (
	// rootZone reveals no name and is in every resolver's cache.
	rootZone = "."
	// localName is resolved by an upstream server itself, even by one without internet access.
	localName = "localhost."
	// missingName exists in a search domain only through a wildcard record.
	missingName = "quorate.invalid."
	metricsWait = time.Second
)

// upstream holds the results of queries for names outside the cluster.
type upstream struct {
	rootFailure, localFailure string
	wildcards                 []string // search domains with a wildcard record
}

// searchDomains returns the domains that the kubelet adds to the search list of new pods, provided that locate.sh read its resolvConf.
func (n *node) searchDomains() (domains []string) {
	if !strings.HasPrefix(n.resolvConf, "/") {
		return nil
	}
	for _, word := range strings.Fields(n.settings.Text(n.resolvConf)) {
		if domain := strings.TrimSuffix(word, "."); domain != "" {
			domains = lists.Add(domains, domain)
		}
	}
	return domains
}

// upstreamRequests returns queries that cluster DNS has to forward. Each request's what field holds the queried name.
func (n *node) upstreamRequests() []request {
	ask := func(name string, kind dnsmessage.Type) request {
		parsed, _ := dnsmessage.NewName(name) // an invalid domain gives a query that fails
		return request{kind: toUpstream, to: netip.AddrPortFrom(n.resolvers[0].address, dnsPort), what: name,
			data: pack(dnsmessage.Question{Name: parsed, Type: kind, Class: dnsmessage.ClassINET})}
	}
	return append(lists.Map(n.searchDomains(), func(domain string) request { return ask(missingName+domain+".", dnsmessage.TypeA) }),
		ask(rootZone, dnsmessage.TypeNS), ask(localName, dnsmessage.TypeA))
}

// record stores the result of the query for a name.
func (u *upstream) record(name, result string) {
	switch m, failure := upstreamResponse(result); {
	case name == rootZone:
		u.rootFailure = failure
	case name == localName:
		u.localFailure = failure
	case slices.ContainsFunc(m.Answers, func(a dnsmessage.Resource) bool { return a.Header.Type == dnsmessage.TypeA }):
		u.wildcards = append(u.wildcards, strings.TrimSuffix(strings.TrimPrefix(name, missingName), "."))
	}
}

// upstreamResponse decodes a result. failure is "" if it shows that an upstream server works.
func upstreamResponse(result string) (m dnsmessage.Message, failure string) {
	encoded, ok := strings.CutPrefix(result, "ok")
	if !ok {
		return m, result
	}
	packed, _ := base64.StdEncoding.DecodeString(strings.TrimSpace(encoded))
	switch _ = m.Unpack(packed); { // the header is enough if the rest was truncated
	case !m.Response:
		failure = "the response is not valid DNS"
	case m.RCode == dnsmessage.RCodeServerFailure:
		failure = "SERVFAIL"
	case m.RCode == dnsmessage.RCodeRefused:
		failure = "REFUSED"
	}
	return m, failure
}

// down reports whether both queries failed. A server that refuses them is up, and may serve the site's own names.
func (u upstream) down() bool {
	return !slices.ContainsFunc([]string{u.rootFailure, u.localFailure}, func(f string) bool { return f == "" || f == "REFUSED" })
}

// upstreamAnswers matches CoreDNS's count of responses from one upstream server, under the metric's current and former names.
var upstreamAnswers = regexp.MustCompile(
	`(?m)^coredns_(?:proxy|forward)_request_duration_seconds_count\{.*rcode="(?:NOERROR|NXDOMAIN)".*\} [1-9]`)

// upstreamHasAnswered reports whether the metrics of a DNS pod show that the cluster had a working upstream server.
func (o *objects) upstreamHasAnswered(ctx context.Context, get kubeapi.Getter) bool {
	ctx, cancel := limits.With(ctx, metricsWait)
	defer cancel()
	pods := o.dnsPods()
	answered := make([]bool, len(pods))
	host.Each(pods, func(i int, p corev1.Pod) {
		metrics, err := get(ctx, podPath(p)+":9153/proxy/metrics", nil)
		answered[i] = err == nil && upstreamAnswers.Match(metrics)
	})
	return slices.Contains(answered, true)
}

func (j judge) externalNames(n *node, r *Result) {
	for _, domain := range n.upstream.wildcards {
		r.add(finding.Warning, "remove the wildcard record, or remove the domain from "+n.resolvConf+" and recreate the node's pods",
			"the search domain %s has a wildcard DNS record, so pods with the default ndots resolve external names to its address", domain)
	}
	switch {
	case n.upstream.rootFailure == "" || n.failed():
	case n.upstream.down() && j.hadUpstream:
		r.add(finding.Warning, "check the upstream servers in the Corefile, or in the resolv.conf of the nodes that run the DNS pods",
			"cluster DNS has had responses from upstream, but queries that it forwards now fail (%s)", n.upstream.rootFailure)
	default: // an air-gapped cluster may never have had an upstream server
		r.Skipped = append(r.Skipped, "names outside the cluster, because a query for the root zone failed ("+n.upstream.rootFailure+
			"); unless the cluster is air-gapped, check the upstream servers of cluster DNS")
	}
}

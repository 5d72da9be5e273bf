package podnetwork

import (
	"context"
	"encoding/base64"
	"errors"
	"strings"
	"testing"

	"golang.org/x/net/dns/dnsmessage"
)

func response(code dnsmessage.RCode, answers ...dnsmessage.Resource) string {
	packed, _ := (&dnsmessage.Message{Header: dnsmessage.Header{Response: true, RCode: code}, Answers: answers}).Pack()
	return "ok " + base64.StdEncoding.EncodeToString(packed)
}

var addressRecord = dnsmessage.Resource{Header: dnsmessage.ResourceHeader{Name: dnsmessage.MustNewName("a.")},
	Body: &dnsmessage.AResource{}}

func TestFailedUpstream(t *testing.T) {
	const counter = `coredns_proxy_request_duration_seconds_count{proxy_name="forward",rcode="NOERROR",to="192.0.2.53:53"} 12`
	ok, missing := response(dnsmessage.RCodeSuccess, addressRecord), response(dnsmessage.RCodeNameError)
	failed, refused := response(dnsmessage.RCodeServerFailure), response(dnsmessage.RCodeRefused)
	for name, c := range map[string]struct{ root, local, metrics, want string }{
		"works":                {ok, missing, counter, ""},
		"long response":        {ok[:len(ok)-8], missing, counter, ""},
		"no root zone":         {missing, ok, counter, ""},
		"stopped":              {"timed out", "timed out", counter, "W"},
		"fails":                {failed, failed, counter, "W"},
		"never answered":       {failed, "timed out", strings.Replace(counter, "NOERROR", "SERVFAIL", 1), "S"},
		"no metrics":           {"timed out", "timed out", "", "S"},
		"without the internet": {"timed out", ok, counter, "S"},
		"authoritative only":   {refused, refused, counter, "S"},
	} {
		j := healthy()
		j.tested[2].upstream.record(rootZone, c.root)
		j.tested[2].upstream.record(localName, c.local)
		j.hadUpstream = j.upstreamHasAnswered(t.Context(), func(context.Context, string, map[string]string) ([]byte, error) {
			if c.metrics == "" {
				return nil, errors.New("connection refused")
			}
			return []byte("# HELP\n" + c.metrics), nil
		})
		if got, text := verdicts(j, ""); got != "a: b: c:"+c.want {
			t.Errorf("%s: %s\n%s", name, got, text)
		}
	}
}

func TestWildcardSearchDomain(t *testing.T) {
	for resolvConf, want := range map[string]string{"/etc/resolv.conf": "W", "/etc/another.conf": "", "": ""} {
		j := healthy()
		n := j.tested[2]
		n.resolvConf, n.settings = resolvConf, settings("/etc/resolv.conf", "plain.test . wild.test.")
		for _, q := range n.upstreamRequests() {
			result := response(dnsmessage.RCodeNameError)
			if q.what == localName || strings.HasSuffix(q.what, ".wild.test.") {
				result = response(dnsmessage.RCodeSuccess, addressRecord)
			}
			n.upstream.record(q.what, result)
		}
		if got, text := verdicts(j, ""); got != "a: b: c:"+want || want != "" && !strings.Contains(text, "domain wild.test has") {
			t.Errorf("%q: %s\n%s", resolvConf, got, text)
		}
	}
}

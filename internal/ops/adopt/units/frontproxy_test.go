package units

import (
	"testing"
	"time"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/pkitest"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestFrontProxyCAIsRecordedOnlyIfAllControlPlaneNodesCanUseIt(t *testing.T) {
	keys, cp, now := pkitest.Keys(t), hosttest.New("cp1"), time.Now()
	own := layout.Pair{Cert: "/proxy.pem", Key: "/proxy-key.pem"}
	flags := edit.ReadArguments([]string{"--client-ca-file=/ca.pem", "--requestheader-client-ca-file=" + own.Cert})
	server := func(ca pki.Signer, now time.Time) Host {
		h := Host{Services: []Service{{Component: "kube-apiserver", Unit: "kube-apiserver", flags: flags}}, now: now,
			Certs: []Certificate{certificate("/ca.pem", keys.CA.Cert), certificate(own.Cert, ca.Cert)}}
		if ca.Key != nil {
			cp.Put(own.Key, string(ca.Key))
			h.Keys = []Key{{Path: own.Key}}
		}
		h.frontProxy = testenv.Must(h.findFrontProxyCA(t.Context(), cp))
		return h
	}
	proxy := keys.FrontProxyCA
	usable := server(proxy, now)

	for name, tc := range map[string]struct {
		hosts []Host
		want  layout.Pair
	}{
		"on all but a worker":      {[]Host{usable, usable, {}}, own},
		"one lacks the key":        {hosts: []Host{usable, server(pki.Signer{Cert: proxy.Cert}, now)}},
		"one has another CA":       {hosts: []Host{usable, server(keys.EtcdCA, now)}},
		"the key does not match":   {hosts: []Host{server(pki.Signer{Cert: proxy.Cert, Key: keys.CA.Key}, now)}},
		"it has expired":           {hosts: []Host{server(proxy, now.AddDate(200, 0, 0))}},
		"a copy of the cluster CA": {hosts: []Host{server(keys.CA, now)}},
	} {
		m := maker{Cluster: Cluster{Hosts: tc.hosts}, first: tc.hosts[0]}
		if got := m.frontProxyCA(); got != tc.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

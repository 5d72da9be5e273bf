package units

import (
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/edit"
)

func TestFrontProxyCAIsRecordedOnlyWithItsKeyOnAllControlPlaneNodes(t *testing.T) {
	own := layout.Pair{Cert: "/pki/proxy.pem", Key: "/pki/proxy-key.pem"}
	server := func(ca string, keys ...Key) Host {
		flags := edit.ReadArguments([]string{"--client-ca-file=/pki/ca.pem", "--requestheader-client-ca-file=" + own.Cert})
		return Host{Services: []Service{{Component: "kube-apiserver", Unit: "kube-apiserver", flags: flags}}, Keys: keys,
			Certs: []Certificate{{Path: "/pki/ca.pem", text: []byte("cluster")}, {Path: own.Cert, text: []byte(ca)}}}
	}
	key := Key{Path: own.Key}

	for name, tc := range map[string]struct {
		hosts []Host
		want  layout.Pair
	}{
		"on all but a worker":    {[]Host{server("proxy", key), server("proxy", key), {}}, own},
		"one lacks the key":      {hosts: []Host{server("proxy", key), server("proxy")}},
		"none has the key":       {hosts: []Host{server("proxy")}},
		"one has another CA":     {hosts: []Host{server("proxy", key), server("other", key)}},
		"a copy of the usual CA": {hosts: []Host{server("cluster", key)}},
	} {
		m := maker{Cluster: Cluster{Hosts: tc.hosts}, first: tc.hosts[0]}
		if got := m.frontProxyCA(); got != tc.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

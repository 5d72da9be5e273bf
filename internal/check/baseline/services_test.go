package baseline

import (
	"testing"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestDNSIsQueriedAsANewPodWould(t *testing.T) {
	for want, kubelet := range map[string]*kubeapi.KubeletDNS{
		"svc.cluster.local. to 10.96.0.10:53": nil,
		"svc.example.test. to 10.96.0.100:53": {ClusterDNS: []string{"10.96.0.100", "10.96.0.10"}, ClusterDomain: "example.test"},
		"gives pods no cluster DNS server":    {},
	} {
		found, err := tryDNS(t.Context(), hosttest.New("w1"), kubelet, "10.96.0.10", "cluster.local")
		testenv.Check(t, err)
		testenv.Contains(t, found[dnsName], want)
	}
}

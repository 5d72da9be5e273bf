package addon

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/spec"
)

func TestEditProxy(t *testing.T) {
	limit := map[string]any{"conntrack": map[string]any{"min": 2000000}}
	for _, c := range []struct {
		text, former, mode, changed, has, stored string
		fields                                   map[string]any
	}{
		{text: `mode: ""`, mode: "iptables"},
		{text: "mode: userspace", mode: "iptables"},
		{text: "mode: [", mode: "iptables"},
		{text: "mode: ipvs"},
		{text: "mode: ipvs", mode: "iptables"},
		{text: "mode: nftables", mode: "ipvs"},
		{text: "mode: nftables", former: "ipvs", mode: "ipvs", changed: "mode", has: "mode: ipvs"},
		{text: "mode: ipvs", mode: "nftables", changed: "mode", has: "mode: nftables"},
		{text: "mode: ipvs", mode: "nftables", stored: "ipvs", changed: "mode"},
		{text: "mode: ipvs", mode: "nftables", stored: "nftables"},
		{text: "mode: ipvs", mode: "nftables", stored: "nftables", former: "ipvs"},
		{text: "conntrack: {min: 2000000}", fields: limit},
		{text: "conntrack: {maxPerCore: 0}", fields: limit, changed: "conntrack", has: "maxPerCore: 0\n  min: 2000000\n"},
	} {
		file := spec.Default(&spec.Cluster{Spec: spec.Spec{Adopted: &spec.Adopted{From: "kubeadm"}, KubeProxyConfiguration: c.fields,
			Kubernetes: spec.Kubernetes{Version: "v1.34.3", Flavour: spec.FlavourKubeadm}, Network: spec.Network{ProxyMode: c.mode}}}, "")
		stored := []byte("spec:\n  network:\n    proxyMode: " + c.stored)
		got := EditProxy(kubeapi.ProxyConfig{Text: c.text, FormerMode: c.former}, file.Spec, stored)
		if strings.Join(got.Changed, " ") != c.changed || !strings.Contains(got.Text, c.has) {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}

package clone

import (
	"strings"
	"testing"
)

const conflist = `{"cniVersion":"1.0.0","name":"k8s","plugins":[{"type":"bridge","bridge":"cni0","isGateway":true,"ipMasq":true,
 "ipam":{"type":"host-local","ranges":[[{"subnet":"172.30.11.0/24","gateway":"172.30.11.1"}]],"routes":[{"dst":"0.0.0.0/0"}]}}]}`

func TestPodNetwork(t *testing.T) {
	for text, want := range map[string]struct {
		byHand  bool
		podCIDR string
	}{
		conflist:              {true, "172.30.11.0/24"},
		`{"type":"loopback"}`: {true, ""},
		`{"type":"ptp","ipam":{"type":"host-local","subnet":"10.1.0.0/24"}}`: {true, "10.1.0.0/24"},
		`{"name":"k8s","plugins":[{"type":"calico"},{"type":"portmap"}]}`:    {},
		`{"plugins":[{"type":"flannel"}]}`:                                   {},
		`no JSON`:                                                            {}, `{}`: {},
	} {
		if byHand, podCIDR := PodNetwork([]byte(text)); byHand != want.byHand || strings.Join(podCIDR, ",") != want.podCIDR {
			t.Errorf("%v %q of %s", byHand, podCIDR, text)
		}
	}
}

func TestPodCIDR(t *testing.T) {
	const all = "172.30.0.0/16"
	taken := []string{"172.30.0.0/24", "172.30.11.0/24"}
	for _, c := range []struct {
		found string
		taken []string
		nth   int
		want  string
	}{
		{"172.30.11.0/24", taken, 0, "172.30.12.0/24"}, // derived from the address
		{"172.30.11.0/24", append(taken, "172.30.12.0/24"), 1, "172.30.2.0/24"},
		{"172.30.0.0/24", taken, 0, "172.30.1.0/24"},
		{"172.30.0.0/24", taken, 1, "172.30.2.0/24"},
		{"172.30.0.0/24", taken, -1, ""}, // it may belong to a host that is down
		{"172.30.11.0/24", taken, -1, "172.30.12.0/24"},
		{"172.30.0.0/17", []string{"172.30.0.0/17"}, 0, "172.30.128.0/17"},
		{"172.30.0.0/17", []string{all}, 0, ""},
		{"10.0.0.0/24", nil, 0, ""}, {"", nil, 0, ""},
	} {
		if got, err := pair.PodCIDR(c.found, all, c.taken, c.nth); got != c.want || (err == nil) != (got != "") {
			t.Errorf("%s, taken %v, %d: %q, %v; want %s", c.found, c.taken, c.nth, got, err, c.want)
		}
	}
	want := `{"cniVersion":"1.0.0","name":"k8s","plugins":[{"type":"bridge","bridge":"cni0","isGateway":true,"ipMasq":true,
 "ipam":{"type":"host-local","ranges":[[{"subnet":"172.30.2.0/24","gateway":"172.30.2.1"}]],"routes":[{"dst":"0.0.0.0/0"}]}}]}`
	if got := string(WithPodCIDR([]byte(conflist), "172.30.11.0/24", "172.30.2.0/24")); got != want {
		t.Error(got)
	}
}

func TestDualStack(t *testing.T) {
	pair := Pair{From: Host{"w1", "10.0.0.21", "fd00::21"}, To: Host{"w2", "10.0.0.22", "fd00::22"}}
	got := pair.renamed("10.0.0.21,FD00:0::21 https://[fd00::21]:1 fd00::21:5 1:fd00::21")
	if got != "10.0.0.22,fd00::22 https://[fd00::22]:1 fd00::21:5 1:fd00::21" {
		t.Error(got)
	}
	podCIDR, err := pair.PodCIDR("fd01::/64", "10.244.0.0/16,fd01::/48", []string{"fd01::/64", "10.244.1.0/24"}, 255)
	if got := string(WithPodCIDR([]byte(`"fd01::/64" "fd01::1" "fd02::1"`), "fd01::/64", podCIDR)); err != nil ||
		got != `"fd01:0:0:100::/64" "fd01:0:0:100::1" "fd02::1"` {
		t.Error(got, err)
	}
}

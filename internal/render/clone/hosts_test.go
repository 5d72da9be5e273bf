package clone

import (
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki"
)

var firstToSecond = Pair{From: Host{Name: "cp1", Address: "10.0.0.1"}, To: Host{Name: "cp2", Address: "10.0.0.2"}}

func TestHostsEntries(t *testing.T) {
	const original = "127.0.0.1 localhost cp1.example api.example\n127.0.1.1 debian\n::1 ip6-loopback\n# 10.0.0.7 old\n" +
		"10.0.0.1\tcp1 registry.example # images\r\n10.0.0.5 w1\n10.0.0.9 mirror.example"

	got := firstToSecond.HostsEntries(original, "10.0.0.8 mirror.example\n", []string{"w1"})
	if want := []string{"127.0.0.1 api.example", "10.0.0.1 registry.example"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestLeftovers(t *testing.T) {
	for text, stale := range map[string]bool{
		"--etcd-servers=https://10.0.0.1:2379 --advertise-address=10.0.0.2": false,
		"--etcd-servers=https://10.0.0.1:2379 --external-hostname=10.0.0.1": true,
		"# 10.0.0.1\nserver 10.0.0.1:6443;\nlisten 10.0.0.11:8443;":         false,
		"listen 10.0.0.1:8443;":                               true,
		"providerID: metal://rack/" + firstToSecond.From.Name: true,
	} {
		if got := firstToSecond.Leftovers([]host.File{{Content: []byte(text)}}); (len(got) > 0) != stale {
			t.Errorf("%q: want stale: %t", text, stale)
		}
	}
}

func TestSchedulerConfigurationGetsTheNewAddress(t *testing.T) {
	found := map[string]File{"/config": {Text: []byte("kind: KubeSchedulerConfiguration\nhealthzBindAddress: 10.0.0.1:10251\n")}}

	files, err := firstToSecond.Files(model.Scheduler, found, nil, pki.Shared{}, time.Now())
	if err != nil || !strings.Contains(string(files[0].Content), "10.0.0.2:10251") {
		t.Errorf("got %v, %v", files, err)
	}
}

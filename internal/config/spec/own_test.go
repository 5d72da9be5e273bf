package spec

import (
	"strings"
	"testing"
)

// A cluster can use the user's own registry and a host's existing container runtime.
func TestOwnThings(t *testing.T) {
	for _, x := range []struct{ more, host, want string }{
		{"imageRepository: registry.example.com:5000/k8s/mirror", "", ""},
		{"imageRepository: 10.0.0.9:5000", "", ""},
		{"imageRepository: https://registry.example.com/k8s", "", "spec.imageRepository: https://registry.example.com/k8s is not valid"},
		{"imageRepository: registry.example.com/k8s/", "", "is not valid"},
		{"imageRepository: registry.example.com/k8s/etcd:3.6.8", "", "is not valid"},
		{"certSANs: []", `, criSocket: "unix:///run/containerd/containerd.sock"`, ""},
		{"certSANs: []", `, criSocket: "unix:///var/run/containerd/containerd.sock"`, ""},
		{"certSANs: []", `, criSocket: "unix:///var/run/crio/crio.sock"`, ""},
		{"certSANs: []", `, criSocket: "unix:///var/run/cri-dockerd.sock"`, "quorate works with containerd and CRI-O"},
		{"certSANs: []", `, criSocket: /run/containerd/containerd.sock`,
			"expected unix:///run/containerd/containerd.sock, unix:///run/crio/crio.sock, or none"},
	} {
		text := strings.Replace(strings.Replace(good, "  hosts", "  "+x.more+"\n  hosts", 1), "control-plane]", "control-plane]"+x.host, 1)
		_, _, err := Parse("cluster.yaml", []byte(text))
		expectError(t, x.more+x.host, err, x.want)
	}
}

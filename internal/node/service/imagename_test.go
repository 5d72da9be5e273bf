package service

import "testing"

func TestNormalImage(t *testing.T) {
	for image, want := range map[string]string{
		"kubesphere/kube-proxy:v1.33.4":      "docker.io/kubesphere/kube-proxy:v1.33.4",
		"haproxy:2.9.6-alpine":               "docker.io/library/haproxy:2.9.6-alpine",
		"index.docker.io/coredns/coredns":    "docker.io/coredns/coredns",
		"registry.k8s.io/etcd:3.6.8-0":       "registry.k8s.io/etcd:3.6.8-0",
		"10.0.0.9:5000/pause:3.10@sha256:ab": "10.0.0.9:5000/pause:3.10",
		"localhost/pause:3.10":               "localhost/pause:3.10",
		"Not Valid":                          "Not Valid",
	} {
		if got := NormalImage(image); got != want {
			t.Errorf("%s is %s, want %s", image, got, want)
		}
	}
}

func TestRunningVersionOfAnImageWithoutRegistry(t *testing.T) {
	const manifest = "spec: {containers: [{name: kube-apiserver, image: 'kubesphere/kube-apiserver:v1.34.3'}]}"
	version, fromRuntime := versionOf(manifest, "kube-apiserver",
		`"io.kubernetes.cri.image-name":"docker.io/kubesphere/kube-apiserver:v1.33.4"`)
	if version != "v1.33.4" || !fromRuntime {
		t.Errorf("%s, reported by the runtime: %v", version, fromRuntime)
	}
}

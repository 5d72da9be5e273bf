package adopt

import (
	"testing"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/render/kubeadm"
)

func TestRecordImages(t *testing.T) {
	for text, want := range map[string][3]string{
		"imageRepository: registry.k8s.io\ndns: {imageRepository: registry.k8s.io/coredns, imageTag: v1.12.0}": {},

		"dns: {disabled: true, imageTag: v1.12.0}": {"", "registry.k8s.io/coredns/coredns:v1.12.0"},

		"imageRepository: kubesphere\ndns: {imageRepository: coredns, imageTag: 1.9.3}":     {"kubesphere", "coredns/coredns:1.9.3"},
		"imageRepository: kubesphere\ndns: {imageRepository: docker.io/kubesphere}":         {"kubesphere"},
		"dns: {imageRepository: a.example}\netcd: {local: {imageRepository: b.example/db}}": {"", "a.example/coredns", "b.example/db/etcd"},
	} {
		cc, err := kubeadm.Read([]byte("kubernetesVersion: v1.33.4\n" + text))
		var a spec.Adopted
		recordImages(&a, cc, cc.KubernetesVersion)
		if got := [3]string{a.ImageRepository, a.DNSImage, a.EtcdImage}; err != nil || got != want {
			t.Errorf("%s: %q, %v", text, got, err)
		}
	}
}

func TestRecordImagesOfOlderClusters(t *testing.T) {
	for cluster, want := range map[[3]string][3]string{
		{"v1.17.5", "k8s.gcr.io", "k8s.gcr.io/coredns:1.6.5"}:                     {},
		{"v1.21.2", "k8s.gcr.io", "k8s.gcr.io/coredns/coredns:v1.8.4"}:            {"", "", "1.8.4"},
		{"v1.21.1", "a.example", "a.example/coredns/coredns:v1.8.0"}:              {"a.example", "a.example/coredns/coredns"},
		{"v1.21.2", "a.example", "a.example/coredns:1.8.0"}:                       {"a.example", "a.example/coredns:1.8.0"},
		{"v1.23.17", "registry.k8s.io", "registry.k8s.io/coredns/coredns:v1.8.6"}: {"registry.k8s.io"},
		{"v1.30.3", "k8s.gcr.io", "k8s.gcr.io/coredns:v1.11.1"}:                   {"k8s.gcr.io"},
	} {
		m := maker{cc: kubeadm.Stored{ImageRepository: cluster[1]}}
		m.API.Workloads = []Workload{{Namespace: "kube-system", Name: "coredns", Images: cluster[2:]}}
		s := &m.file.Spec
		s.Kubernetes.Version, s.Adopted = cluster[0], &spec.Adopted{}
		recordImages(s.Adopted, m.cc, cluster[0])
		m.recordDNS()
		if got := [3]string{s.Adopted.ImageRepository, s.Adopted.DNSImage, s.Artifacts.Versions["coredns"]}; got != want {
			t.Errorf("%s: %q", cluster, got)
		}
	}
}

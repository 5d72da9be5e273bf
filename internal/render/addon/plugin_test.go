package addon

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

const likeCalico = `apiVersion: apps/v1
kind: DaemonSet
metadata: {name: net}
spec:
  template:
    spec:
      initContainers: [{image: "images.example/net/install:v1"}, {image: "images.example/net/node:v1"}]
      containers:
        - name: calico-node
          image: images.example/net/node:v1
          env:
            # - name: CALICO_IPV4POOL_CIDR
            #   value: "192.0.2.0/24"
            - {name: IP_AUTODETECTION_METHOD, value: first-found}
`

const likeFlannel = `{apiVersion: v1, kind: ConfigMap, metadata: {name: net}, data: {net: '{"Network": "192.0.2.0/24"}'}}
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: net}
spec:
  template:
    spec:
      containers:
      - name: kube-flannel
        image: images.example/net/daemon:v1
        args: [--healthz-port=8081]
        ports: [{containerPort: 8081}]
`

// adapted returns the manifest, its main container and its images.
func adapted(t *testing.T, published, repository string) (string, corev1.Container, string) {
	t.Helper()
	text, images, err := Plugin([]byte("---\n"+published), "10.32.0.0/12", repository)
	if err != nil {
		t.Fatal(err)
	}
	sets, err := Daemons(text)
	if err != nil {
		t.Fatal(err)
	}
	return string(text), sets[0].Spec.Template.Spec.Containers[0], strings.Join(images, " ")
}

func TestCalicoUsesPodCIDRAndInternalAddress(t *testing.T) {
	text, c, images := adapted(t, likeCalico, "")
	if fmt.Sprint(c.Env) != "[{CALICO_IPV4POOL_CIDR 10.32.0.0/12 nil} {IP_AUTODETECTION_METHOD kubernetes-internal-ip nil}]" ||
		images != "images.example/net/install:v1 images.example/net/node:v1" {
		t.Errorf("%s\n%s", images, text)
	}
}

func TestFlannelUsesPodCIDRInternalAddressAndAFreePort(t *testing.T) {
	text, c, _ := adapted(t, likeFlannel, "")
	if !strings.Contains(text, "10.32.0.0/12") || c.Env[0].Name != "FLANNELD_IFACE" ||
		c.Env[0].ValueFrom.FieldRef.FieldPath != "status.hostIP" || fmt.Sprint(c.Args, c.Ports[0].ContainerPort) != "[--healthz-port=8471] 8471" {
		t.Error(text)
	}
}

func TestPluginImagesComeFromImageRepository(t *testing.T) {
	text, _, images := adapted(t, likeCalico, "own.example:5000/k8s")
	if strings.Contains(text, "images.example") || images != "own.example:5000/k8s/install:v1 own.example:5000/k8s/node:v1" {
		t.Errorf("%s\n%s", images, text)
	}
}

func TestUnfamiliarPluginManifestIsRefused(t *testing.T) {
	for without, says := range map[string]string{"CALICO_": "podCIDR", "images.example/": "without both a registry and a tag",
		"calico-": "the node's address"} {
		if _, _, err := Plugin([]byte(strings.ReplaceAll(likeCalico, without, "")), "10.32.0.0/12", ""); err == nil ||
			!strings.Contains(err.Error(), says) {
			t.Errorf("without %s: %v", without, err)
		}
	}
}

//go:build lab

package e2e

import (
	"cmp"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/registry"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/random"

	"quorate.dev/quorate/internal/artifact/registrytest"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/node/host"
)

// pluginManifest imitates the manifest of a network plugin. Its pod uses the host's shell to install a CNI binary and configuration.
const pluginManifest = `apiVersion: apps/v1
kind: DaemonSet
metadata: {name: net, namespace: kube-system}
spec:
  selector: {matchLabels: {app: net}}
  template:
    metadata: {labels: {app: net}}
    spec:
      hostNetwork: true
      terminationGracePeriodSeconds: 1
      tolerations: [{operator: Exists}]
      volumes: [{name: host, hostPath: {path: /}}]
      containers:
      - name: kube-flannel
        image: IMAGE
        volumeMounts:
        - {name: host, mountPath: /bin, subPath: usr/bin}
        - {name: host, mountPath: /lib, subPath: usr/lib}
        - {name: host, mountPath: /lib64, subPath: usr/lib64}
        - {name: host, mountPath: /opt, subPath: opt}
        - {name: host, mountPath: /conf, subPath: etc/cni/net.d}
        readinessProbe: {exec: {command: [/bin/true]}, initialDelaySeconds: 5, periodSeconds: 1}
        command:
        - /bin/sh
        - -ec
        - |
          pods=$(echo '"Network": "192.0.2.0/24"' | cut -d'"' -f4)
          mkdir -p /opt/cni/bin; ln -sf /opt/quorate/cni/bridge /opt/cni/bin/labnet
          echo '{"cniVersion": "1.0.0", "name": "net", "plugins": [{"type": "labnet", "isDefaultGateway": true,
            "ipam": {"type": "host-local", "subnet": "'$pods'"}}]}' >/conf/net.conflist
          sleep infinity
`

// testNetworkPlugin installs a network plugin from the test's servers, checks that apply waits for it, and upgrades it from a bundle.
func testNetworkPlugin(t *testing.T, c *cluster) {
	mux, sums := http.NewServeMux(), map[string]string{}
	mux.Handle("/v2/", registry.New(registry.Logger(log.New(io.Discard, "", 0))))
	s := httptest.NewTLSServer(mux)
	defer s.Close()
	trusted := filepath.Join(c.dir, "trusted.pem")
	t.Setenv("SSL_CERT_FILE", trusted)
	img, errImage := random.Image(100, 1)
	config, errConfig := img.ConfigFile()
	config.OS, config.Architecture = "linux", "amd64"
	img, err := mutate.ConfigFile(img, config)
	if err = cmp.Or(err, errImage, errConfig, os.WriteFile(trusted,
		pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}), 0o600)); err != nil {
		t.Fatal(err)
	}
	for _, v := range []string{"0.0.1", "0.0.2"} {
		registrytest.Push(t, s.Client(), s.URL+"/net:"+v, img)
		address, text := release.PluginAddress("flannel@"+v), strings.Replace(pluginManifest, "IMAGE", s.Listener.Addr().String()+"/net:"+v, 1)
		sums[address] = host.Sum([]byte(text))
		mux.HandleFunc(strings.TrimPrefix(address, "github.com"), func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, text) })
	}
	wants := func(cni string) {
		c.edit(t, func(f *spec.Cluster) {
			f.Spec.Network.CNI, f.Spec.Artifacts.BaseURLs, f.Spec.Artifacts.Checksums = cni, map[string]string{"github.com": s.URL}, sums
		})
	}
	applied := func(version string) {
		c.apply(t).want(t, 0)
		is := c.kubectl(t, "cp1", "-n", "kube-system", "get", "pods", "-l", "app=net", "-o", "jsonpath={..spec..image} {..ready}")
		if !strings.HasSuffix(is, version+" true") {
			t.Errorf("apply has not waited for %s: %s", version, is)
		}
		c.nothingToDo(t)
	}
	wants("flannel@v0.0.1")
	applied("0.0.1")
	c.kubectl(t, "cp1", "-n", "kube-system", "rollout", "status", "deployment/coredns", "--timeout=60s")
	if ip := c.kubectl(t, "cp1", "-n", "kube-system", "get", "pods", "-l", "k8s-app=kube-dns", "-o",
		"jsonpath={..podIP}"); !strings.HasPrefix(ip, "10.244.") {
		t.Errorf("a pod has the address %s", ip)
	}
	wants("flannel@0.0.2")
	run(t, c.dir, "artifacts", "bundle", "-f", c.File).want(t, 0)
	s.Close()
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	applied("0.0.2")
	wants(spec.CNIBridge)
	c.plan(t).want(t, 3).says(t, "cannot migrate them")
	c.edit(t, func(f *spec.Cluster) { f.Spec.Network.ServiceCIDR = "10.32.0.0/16" })
	c.plan(t).want(t, 3).says(t, "cannot be changed")
}

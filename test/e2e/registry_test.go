//go:build lab

package e2e

import (
	"encoding/json"
	"fmt"
	"log"
	"net"
	"net/http"
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/registry"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"golang.org/x/mod/semver"

	"quorate.dev/quorate/internal/artifact/registrytest"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/util/testenv"
)

// testImageRepository checks that a host with a read-only /usr pulls all images from a private registry and that kubeadm is configured
// with it. It then switches back to images that quorate imports.
func testImageRepository(t *testing.T, c *cluster) {
	repository := c.registry(t)
	host, _, _ := strings.Cut(repository, "/")
	c.on(t, "cp1", `d=/etc/containerd/certs.d/$1; mkdir -p "$d"; printf 'server = "http://%s"\n' "$1" >"$d/hosts.toml"`, host)
	// A real host has kernel modules in /usr/lib/modules, which the kube-proxy pod mounts.
	c.on(t, "cp1", `mkdir -p /usr/lib/modules && mount --bind /usr /usr && mount -o remount,bind,ro /usr && ! touch /usr/local/bin/x 2>/dev/null`)
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.Kubernetes.Flavour, f.Spec.ImageRepository = spec.FlavourKubeadm, repository
	})
	if semver.Compare(kubernetes, "v1.36") < 0 {
		const dir = "/var/lib/kubelet/volume-plugins"
		c.apply(t).want(t, 3).says(t, "kube-controller-manager would not start", "volumePluginDir to a writable directory such as "+dir)
		c.edit(t, func(f *spec.Cluster) { f.Spec.KubeletConfiguration = map[string]any{"volumePluginDir": dir} })
	}
	c.converge(t)
	c.nodesReady(t, "cp1", "cp1")
	if got := c.on(t, "cp1", `cd /opt/bin && echo *`); got != "crictl kubeadm kubectl kubelet" {
		t.Errorf("in /opt/bin are %s", got)
	}
	for _, image := range strings.Fields(c.kubectl(t, "cp1", "get", "pods", "-A", "-o", "jsonpath={.items[*].spec.containers[*].image}")) {
		if !strings.HasPrefix(image, repository+"/") {
			t.Errorf("a pod runs %s", image)
		}
	}
	if got := c.on(t, "cp1", `/opt/quorate/bin/ctr -n k8s.io images ls -q | grep registry.k8s.io || true`); got != "" {
		t.Errorf("images were brought all the same: %s", got)
	}
	if got := c.on(t, "cp1", `KUBECONFIG=/etc/kubernetes/admin.conf /opt/bin/kubectl -n kube-system get cm kubeadm-config -o yaml`); !strings.Contains(got,
		"imageRepository: "+repository) {
		t.Errorf("kubeadm does not know the registry:\n%s", got)
	}

	t.Log("quorate brings the images")
	c.edit(t, func(f *spec.Cluster) { f.Spec.ImageRepository = "" })
	c.converge(t)
	eventually(t, "all pods run images that were brought", func() error {
		images := strings.Fields(c.kubectl(t, "cp1", "get", "pods", "-A", "-o", "jsonpath={.items[*].spec.containers[*].image}"))
		if slices.ContainsFunc(images, func(s string) bool { return !strings.HasPrefix(s, "registry.k8s.io/") }) {
			return fmt.Errorf("%v", images)
		}
		return nil
	})
}

// registry serves the images of the artifact store to the lab over plain HTTP, and returns their repository.
func (c *cluster) registry(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", net.JoinHostPort(c.Gateway().String(), "0"))
	if err != nil {
		t.Fatal(err)
	}
	s := &http.Server{Handler: registry.New(registry.Logger(log.New(t.Output(), "", 0)))}
	go s.Serve(l) //nolint:errcheck // it ends with the test
	t.Cleanup(func() { s.Close() })

	var stored struct {
		Files []struct{ Name, Path, Version string }
	}
	if err := json.Unmarshal([]byte(run(t, c.dir, "artifacts", "list", "-o", "json").want(t, 0).out), &stored); err != nil {
		t.Fatal(err)
	}
	repository, dir, pushed := l.Addr().String()+"/k8s", t.TempDir(), 0
	for _, f := range stored.Files {
		if f.Name != "images-kubeadm.tar" || !strings.HasSuffix(kubernetes, f.Version) || pushed > 0 {
			continue
		}
		testenv.Run(t, exec.CommandContext(t.Context(), "tar", "-xf", f.Path, "-C", dir))
		index, err := layout.ImageIndexFromPath(dir)
		if err != nil {
			t.Fatal(err)
		}
		list, err := index.IndexManifest()
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range list.Manifests {
			img, err := index.Image(m.Digest)
			if err != nil {
				t.Fatal(err)
			}
			name := path.Base(m.Annotations["io.containerd.image.name"])
			for _, name := range []string{name, strings.TrimSuffix(name, "-lab")} { // the store may have only the lab build of CoreDNS
				registrytest.Push(t, http.DefaultClient, "http://"+repository+"/"+name, img)
			}
			pushed++
		}
	}
	if pushed == 0 {
		t.Fatal("the store has no images of kubeadm clusters")
	}
	return repository
}

//go:build lab

package e2e

import (
	"archive/tar"
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/static"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"quorate.dev/quorate/internal/artifact/registrytest"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/node/host"
)

// The newer flannel has a health server, by default on the port of nginx's status page.
const flannelFrom, flannelTo = "v0.28.4", "v0.28.11"

// testFlannel runs the real flannel from a mirror, behind ufw and firewalld, on hosts whose default route uses another interface.
func testFlannel(t *testing.T, c *cluster) {
	mirrors := c.flannelMirror(t)
	// Port 8450 is optional, and makes the distribution of images faster.
	c.on(t, "cp1", `set -e; systemctl disable -q --now firewalld; ufw allow 22,8450/tcp; ufw --force enable`)
	c.on(t, "w1", `set -e; systemctl start firewalld; firewall-cmd --permanent --zone=internal --add-interface=host0
firewall-cmd --permanent --zone=internal --add-port=8450/tcp; firewall-cmd --reload`)
	for _, h := range c.of("") { // as under Vagrant, all have the same address there
		c.on(t, h, `set -e; ip link add nat0 type veth peer name nat1; ip link set nat0 up; ip link set nat1 up
ip address add 192.0.2.15/24 dev nat0; ip route replace default via 192.0.2.1`)
	}
	c.useFlannel(t, flannelFrom, mirrors)
	c.openFirewalls(t, "cp1", "w1")
	if r := c.apply(t).want(t, 0); strings.Contains(r.err, " is active") {
		t.Errorf("the firewalls have the rules that quorate asked for, but it says:\n%s", r.err)
	}
	c.create(t, "cp1", everywhere)
	c.podsConnect(t)

	c.useFlannel(t, flannelTo, mirrors)
	c.apply(t).want(t, 0)
	for _, h := range c.of("") {
		if is := c.on(t, h, `/proc/$(pidof flanneld)/exe --version 2>&1`); is != flannelTo {
			t.Errorf("after the upgrade, %s runs flannel %s", h, is)
		}
	}
	c.podsConnect(t)

	podCIDR := func() string { return c.kubectl(t, "cp1", "get", "node", "w1", "-o", "jsonpath={.spec.podCIDR}") }
	former := podCIDR()
	c.only(t, "cp1")
	c.apply(t, "--accept-outage").want(t, 0)
	c.hasNone(t, "w1", `(find /etc/cni /run /var/lib/cni -type f; ip link; iptables-save) | grep -iE 'flannel|cni0|cbr0' || true`)
	c.only(t, "cp1", "w1")
	c.apply(t).want(t, 0)
	if podCIDR() == former {
		t.Errorf("the worker got %s again, so stale addresses would go unnoticed", former)
	}
	c.podsConnect(t)
	c.nothingToDo(t)

	c.on(t, "cp1", `ufw delete allow from "$1" to any port 8472 proto udp`, c.address(t, "w1"))
	if c.tryPods(t) == nil {
		t.Error("pods connect without the firewall rule for VXLAN")
	}
}

func withFlannel(t *testing.T, c *cluster) { c.useFlannel(t, flannelTo, c.flannelMirror(t)) }

func (c *cluster) useFlannel(t *testing.T, version string, mirrors spec.Artifacts) {
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.Network.CNI, f.Spec.Artifacts.BaseURLs, f.Spec.Artifacts.Checksums = "flannel@"+version, mirrors.BaseURLs, mirrors.Checksums
	})
}

// flannelMirror serves the manifests and images of both versions, and returns the settings that point quorate to that mirror.
func (c *cluster) flannelMirror(t *testing.T) spec.Artifacts {
	cache, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	built := filepath.Join(cache, "quorate", "flannel")
	sh(t, ".", `testdata/flannel.sh "$0" "$@"`, built, flannelTo, flannelFrom)
	// These images must not stay in the real store under the names of flannel's own.
	own := t.TempDir()
	sh(t, own, `mkdir -p quorate/store/sha256; cp -r "$0/index" quorate; ln -s "$0"/store/sha256/* quorate/store/sha256`, cache+"/quorate")
	t.Setenv("XDG_CACHE_HOME", own)

	mux := http.NewServeMux()
	mux.Handle("/v2/", registry.New(registry.Logger(log.New(io.Discard, "", 0))))
	s := httptest.NewServer(mux)
	t.Cleanup(s.Close)
	a := spec.Artifacts{BaseURLs: map[string]string{"github.com": s.URL, "ghcr.io": s.URL}, Checksums: map[string]string{}}
	tools, err := base64.StdEncoding.DecodeString(c.on(t, "cp1", packTools))
	if err != nil {
		t.Fatal(err)
	}
	for _, version := range []string{flannelFrom, flannelTo} {
		dir, address := filepath.Join(built, version), release.PluginAddress("flannel@"+version)
		manifest := file(t, dir+"/kube-flannel.yml")
		a.Checksums[address] = host.Sum([]byte(manifest))
		mux.HandleFunc(strings.TrimPrefix(address, "github.com"), func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, manifest) })
		daemon := []string{"opt/bin/flanneld"}
		if strings.Contains(manifest, "install-conf") {
			daemon = append(daemon, "opt/bin/install-conf")
		}
		for name, binaries := range map[string][]string{"flannel": daemon, "flannel-cni-plugin": {"flannel"}} {
			ref := regexp.MustCompile(`ghcr.io/flannel-io/` + name + `:\S+`).FindString(manifest)
			img, digest := imageWith(t, tools, dir, binaries)
			registrytest.Push(t, s.Client(), s.URL+strings.TrimPrefix(ref, "ghcr.io"), img)
			a.Checksums[ref] = digest
		}
	}
	return a
}

// packTools prints a tar of the host's tools that flannel's images need, with their libraries.
const packTools = `set -e; d=$(mktemp -d); cd /
tools="/usr/bin/cp /usr/sbin/nft /usr/sbin/xtables-nft-multi $(echo /usr/lib/*/xtables/*)"
cp -L --parents $tools /etc/protocols $(ldd /usr/bin/cp /usr/sbin/nft /usr/sbin/xtables-nft-multi | grep -oP '/\S+(?= \()' | sort -u) "$d"
for name in iptables ip6tables; do for suffix in '' -save -restore; do ln -s xtables-nft-multi "$d/usr/sbin/$name$suffix"; done; done
tar -c -C "$d" . | base64 -w0; rm -r "$d"`

// imageWith builds an image from a base layer and binaries in a directory, and returns it with its digest.
func imageWith(t *testing.T, base []byte, dir string, binaries []string) (v1.Image, string) {
	var layer bytes.Buffer
	w := tar.NewWriter(&layer)
	for _, name := range binaries {
		content := file(t, filepath.Join(dir, filepath.Base(name)))
		err := w.WriteHeader(&tar.Header{Name: name, Mode: 0o755, Size: int64(len(content))})
		if _, err2 := io.WriteString(w, content); errors.Join(err, err2) != nil {
			t.Fatal(err, err2)
		}
	}
	err := w.Close()
	img, err2 := mutate.ConfigFile(empty.Image, &v1.ConfigFile{OS: "linux", Architecture: "amd64", RootFS: v1.RootFS{Type: "layers"},
		Config: v1.Config{Env: []string{"PATH=/usr/sbin:/usr/bin"}}})
	img, err3 := mutate.AppendLayers(img, static.NewLayer(base, types.DockerUncompressedLayer),
		static.NewLayer(layer.Bytes(), types.DockerUncompressedLayer))
	digest, err4 := img.Digest()
	if err := errors.Join(err, err2, err3, err4); err != nil {
		t.Fatal(err)
	}
	return img, digest.Hex
}

//go:build lab

package e2e

import (
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"path"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/util/testenv"
)

const (
	pullPassword = "pull-s3cret"
	// proxiedRegistry is a name that only the proxy knows.
	proxiedRegistry = "proxied.test"
)

var pullLogin = base64.StdEncoding.EncodeToString([]byte("puller:" + pullPassword))

// testAdoptPulls adds a worker to an adopted cluster. One pod there needs an inline mirror with its own CA and containerd's credentials.
// Another needs the proxy, a CA of the system and the kubelet's credentials.
func testAdoptPulls(t *testing.T, c *cluster) {
	c.adopted(t, "", "cp1")
	c.shared, c.config = net.JoinHostPort(c.address(t, "cp1"), "6443"), "" // it has no load balancer
	backend := c.registry(t)
	mirror, mirrorCA := c.privateRegistry(t, backend)
	proxied, systemCA := c.privateRegistry(t, backend)
	c.pipe(t, "cp1", mirrorCA, `cat >/root/mirror.crt`)
	c.pipe(t, "cp1", systemCA, `cat >/usr/local/share/ca-certificates/registry.crt; update-ca-certificates`)
	c.on(t, "cp1", `cat >>/etc/containerd/config.toml <<E
[plugins.'io.containerd.cri.v1.images'.registry]
config_path = ''
mirrors.'mirrored.test'.endpoint = ['https://$1']
configs.'$1' = {tls = {ca_file = '/root/mirror.crt'}, auth = {auth = '$2'}}
E
printf '{"auths": {"%s": {"auth": "%s"}}}' "$3" "$2" >/var/lib/kubelet/config.json
d=/etc/systemd/system/containerd.service.d; mkdir -p $d
printf '[Service]\nEnvironment=https_proxy=http://%s no_proxy=%s\n' "$4" "$1" >$d/proxy.conf
systemctl daemon-reload; systemctl restart containerd`,
		mirror, pullLogin, proxiedRegistry, "puller:"+pullPassword+"@"+c.pullProxy(t, proxied))
	c.settles(t)

	c.joins(t, "w1", spec.RoleWorker)
	c.plan(t).says(t, "image pull settings")
	said := c.apply(t).want(t, 0).says(t, "copied image pull settings from cp1").String() + c.on(t, "w1", `systemctl show containerd`)
	if strings.Contains(said, pullPassword) || strings.Contains(said, pullLogin) {
		t.Errorf("the credentials are shown:\n%s", said)
	}
	c.nothingToDo(t)
	c.podPulls(t, "w1", "mirrored.test", "")
	c.podPulls(t, "w1", proxiedRegistry, "")

	c.byHand(t, "delete", "pod", "mirrored-test", "proxied-test", "--grace-period=1")
	c.leaves(t, "w1")
	c.apply(t).want(t, 0)
	c.on(t, "w1", `! grep -rls -e "$1" -e "$2" /etc/containerd /etc/systemd /var/lib/kubelet | grep .`, pullPassword, pullLogin)
}

// testImagePulls pulls from the cluster file's mirror through its proxy, with a runtime and credentials that another tool's drop-in adds.
func testImagePulls(t *testing.T, c *cluster) {
	proxied, ca := c.privateRegistry(t, c.registry(t))
	c.pipe(t, "cp1", ca, `cat >/usr/local/share/ca-certificates/registry.crt; update-ca-certificates`)
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.ImagePulls = &spec.ImagePulls{Proxy: "http://" + c.pullProxy(t, proxied),
			Mirrors: map[string]spec.Values{"mirrored.test": {"https://" + proxiedRegistry}}}
	})
	c.converge(t)
	c.on(t, "cp1", `cd /etc/containerd; mkdir conf.d; cat >conf.d/99-gpu.toml <<E
version = 3
[plugins.'io.containerd.cri.v1.runtime'.containerd.runtimes.gpu]
runtime_type = 'io.containerd.runc.v2'
options = {BinaryName = '/opt/quorate/bin/runc', SystemdCgroup = true}
[plugins.'io.containerd.cri.v1.images'.registry.configs.'$1'.auth]
auth = '$2'
E
sed -i '1c imports = ["/etc/containerd/conf.d/*.toml"]' config.toml`, proxiedRegistry, pullLogin)
	c.converge(t)
	c.create(t, "cp1", `{"apiVersion": "node.k8s.io/v1", "kind": "RuntimeClass", "metadata": {"name": "gpu"}, "handler": "gpu"}`)
	c.podPulls(t, "cp1", "mirrored.test", `"runtimeClassName": "gpu",`)

	c.edit(t, func(f *spec.Cluster) { f.Spec.ImagePulls = nil })
	c.converge(t)
	if got := c.on(t, "cp1", `cd /etc/containerd; find . -type f | LC_ALL=C sort | xargs`); got != "./conf.d/99-gpu.toml ./config.toml" {
		t.Errorf("containerd's files are %s", got)
	}
}

// podPulls runs a pod that pulls the pause image from a registry. fields are added to its spec.
func (c *cluster) podPulls(t *testing.T, node, registry, fields string) {
	t.Helper()
	pause := path.Base(c.on(t, node, `sed -n "s/^ *sandbox = '\(.*\)'/\1/p" /etc/containerd/config.toml`))
	name := strings.ReplaceAll(registry, ".", "-")
	c.awaitKubectl(t, "the pod is created", "cp1", "run", name, "--image="+registry+"/k8s/"+pause, "--image-pull-policy=Always",
		fmt.Sprintf(`--overrides={"spec": {%s "nodeName": %q, "hostNetwork": true}}`, fields, node))
	c.awaitKubectl(t, "a pod runs an image of "+registry, "cp1", "wait", "--for=condition=Ready", "pod/"+name, "--timeout=10s")
}

// privateRegistry serves a repository's registry with a self-signed certificate, to clients that log in.
func (c *cluster) privateRegistry(t *testing.T, repository string) (address, ca string) {
	t.Helper()
	dir := t.TempDir()
	testenv.Run(t, exec.CommandContext(t.Context(), "openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
		"-nodes", "-subj", "/CN=registry-"+path.Base(dir), "-addext", "subjectAltName=DNS:"+proxiedRegistry+",IP:"+c.Gateway().String(),
		"-keyout", dir+"/key", "-out", dir+"/crt"))
	config := &tls.Config{Certificates: []tls.Certificate{testenv.Must(tls.LoadX509KeyPair(dir+"/crt", dir+"/key"))}}
	backend := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: path.Dir(repository)})
	backend.Transport = &http.Transport{} // without this machine's proxy
	return c.serveOnGateway(t, config, func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Basic "+pullLogin {
			w.Header().Set("WWW-Authenticate", `Basic realm="lab"`)
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		backend.ServeHTTP(w, r)
	}), string(testenv.ReadFile(t, dir+"/crt"))
}

// pullProxy serves an HTTP proxy that connects proxiedRegistry to an address, and refuses everything else.
func (c *cluster) pullProxy(t *testing.T, to string) string {
	t.Helper()
	return c.serveOnGateway(t, nil, func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodConnect || r.Host != proxiedRegistry+":443" {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		server := testenv.Must(net.Dial("tcp", to))
		defer server.Close()
		client, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			return
		}
		defer client.Close()
		fmt.Fprint(client, "HTTP/1.1 200 OK\r\n\r\n")
		go func() { _, _ = io.Copy(server, client) }()
		_, _ = io.Copy(client, server)
	})
}

func (c *cluster) serveOnGateway(t *testing.T, config *tls.Config, handler http.HandlerFunc) string {
	l := testenv.Must(net.Listen("tcp", net.JoinHostPort(c.Gateway().String(), "0")))
	if config != nil {
		l = tls.NewListener(l, config)
	}
	s := &http.Server{Handler: handler}
	go s.Serve(l) //nolint:errcheck // it ends with the test
	t.Cleanup(func() { s.Close() })
	return l.Addr().String()
}

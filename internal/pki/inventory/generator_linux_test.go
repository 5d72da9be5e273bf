package inventory

import (
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/pkitest"
	"quorate.dev/quorate/internal/util/testenv"
)

// generator writes the files of a host with a random layout, starts stand-ins for its processes, and notes what each unit uses.
type generator struct {
	*rand.Rand
	t    *testing.T
	dir  string
	keys pki.Shared
	at   layout.Layout

	used    []string // by the unit that is being written
	shared  *layout.Pair
	units   map[string][]string
	pairs   map[string]string
	secrets []string // texts that must not leave the host
}

type object = map[string]any

func (g *generator) flip() bool { return g.IntN(2) == 0 }

func (g *generator) pick(all ...string) string { return all[g.IntN(len(all))] }

// write returns a path that says nothing about the content.
func (g *generator) write(text string) string {
	name := fmt.Sprintf("f%x%s", g.Uint32(), g.pick("", ".pem", ".key", ".yaml", ".txt"))
	path := filepath.Join(g.dir, g.pick("ssl", "opt/k8s", "var/lib/x", "work"), name)
	testenv.CreateFile(g.t, path, strings.ReplaceAll(text, "\n", g.pick("\n", "\n", "\r\n")), 0o600)
	g.used = append(g.used, path)
	return path
}

func (g *generator) document(content object) string {
	text := testenv.Must(yaml.Marshal(content))
	if g.flip() {
		return g.write(string(testenv.Must(yaml.YAMLToJSON(text))))
	}
	return g.write("# certFile: " + g.dir + "/unused\n" + string(text))
}

func (g *generator) issue(from pki.Shared) (cert, key string) {
	c, k := pkitest.Issue(g.t, from, pki.Cert{Issuer: pki.KubernetesCA, CommonName: "any", Client: true}, time.Now())
	g.secrets = append(g.secrets, strings.Split(string(k), "\n")[1], base64.StdEncoding.EncodeToString(k)[60:120])
	return string(c), string(k)
}

// pair returns a new certificate and key, or the previous ones again.
func (g *generator) pair() layout.Pair {
	if g.shared == nil || g.flip() {
		cert, key := g.issue(g.keys)
		g.shared = &layout.Pair{Cert: g.write(cert), Key: g.write(key)}
	}
	g.used = append(g.used, g.shared.Cert, g.shared.Key)
	g.pairs[g.shared.Cert] = g.shared.Key
	return *g.shared
}

func (g *generator) kubeconfig() string {
	encode := func(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }
	cert, key := g.issue(g.keys)
	user := object{"client-certificate-data": encode(cert), "client-key-data": encode(key)}
	embeds := g.flip()
	if !embeds {
		p := g.pair()
		user = object{"client-certificate": p.Cert, "client-key": p.Key}
	}

	path := g.document(object{"kind": "Config", "current-context": "a",
		"contexts": []object{{"name": "a", "context": object{"cluster": "c", "user": "u"}}},
		"clusters": []object{{"name": "c", "cluster": object{"server": "https://192.0.2.1:6443"}}},
		"users":    []object{{"name": "u", "user": user}}})
	if embeds {
		g.pairs[path] = path
	}
	return path
}

// flags takes alternating names and values.
func (g *generator) flags(settings ...string) (args []string) {
	for i := 0; i < len(settings); i += 2 {
		value := settings[i+1]
		if filepath.IsAbs(value) && g.IntN(4) == 0 {
			value = testenv.Must(filepath.Rel(g.dir+"/work", value))
		}
		args = append(args, strings.Fields("--"+settings[i]+g.pick("=", " ")+value)...)
	}
	return args
}

// unit records what systemctl shows for a service, which may be stopped, and may have its flags in an environment file.
func (g *generator) unit(name string, args []string, env ...string) {
	command, variables := strings.Join(args, " "), strings.Join(env, "\n")
	if g.flip() {
		variables += "\nOPTIONS=\"" + strings.Join(args, " \\\n") + "\"\n"
		command = "$OPTIONS"
	}

	pid := 0
	if g.flip() {
		cmd := exec.CommandContext(g.t.Context(), "sh", append([]string{"-c", "read -r line", "component"}, args...)...)
		cmd.Env = append([]string{"LANG=C"}, env...)
		testenv.Must(cmd.StdinPipe())
		testenv.Check(g.t, cmd.Start())
		g.t.Cleanup(func() { _ = cmd.Wait() })
		pid = cmd.Process.Pid
	}

	const shown = "MainPID=%d\nExecStart={ path=/x ; argv[]=/x %s ; pid=0 }\nEnvironmentFiles=%s (ignore_errors=no)\n" +
		"WorkingDirectory=%s/work\nId=%s\nFragmentPath=%s\n"
	text := fmt.Sprintf(shown, pid, command, g.write(variables), g.dir, name, g.write("[Service]\n"))
	testenv.CreateFile(g.t, filepath.Join(g.dir, "units", name), text, 0o600)
	g.units[name] = g.used
	g.used = nil
}

func (g *generator) etcd() {
	const url = "https://192.0.2.1:2379"
	name := g.at.Service(model.Etcd)
	if g.IntN(4) == 0 { // no TLS, by default
		g.unit(name, g.flags("listen-client-urls", url))
		return
	}

	server, peer := g.pair(), g.pair()
	switch g.pick("flags", "variables", "file") {
	case "flags":
		g.unit(name, g.flags("peer-key-file", peer.Key, "cert-file", server.Cert, "peer-cert-file", peer.Cert, "key-file", server.Key,
			"listen-client-urls", url))
	case "variables":
		g.unit(name, nil, "ETCD_CERT_FILE="+server.Cert, "ETCD_PEER_CERT_FILE="+peer.Cert, "ETCD_KEY_FILE="+server.Key,
			"ETCD_PEER_KEY_FILE="+peer.Key, "ETCD_LISTEN_CLIENT_URLS="+url)
	default:
		g.unit(name, g.flags("config-file", g.document(object{"listen-client-urls": url,
			"client-transport-security": object{"cert-file": server.Cert, "key-file": server.Key},
			"peer-transport-security":   object{"cert-file": peer.Cert, "key-file": peer.Key}})))
	}
}

func (g *generator) apiServer() {
	const secret = "/c2VjcmV0c2VjcmV0"
	g.secrets = append(g.secrets, secret)
	serving, client := g.pair(), g.pair()
	tokenCert, tokenKey := g.issue(g.keys)

	g.unit(g.at.Service(model.APIServer), g.flags("tls-cert-file", serving.Cert, "kubelet-client-key", client.Key,
		"tls-private-key-file", serving.Key, "kubelet-client-certificate", client.Cert, "client-ca-file", g.write(string(g.keys.CA.Cert)),
		"service-account-key-file", g.write(tokenCert), "service-account-signing-key-file", g.write(tokenKey),
		"audit-log-path", g.dir+"/unused", "encryption-provider-config", g.document(object{"kind": "EncryptionConfig", "secret": secret})))
}

func (g *generator) client(c model.Component) {
	var args []string
	config := object{"kind": "Any"}
	if g.flip() {
		args = g.flags("kubeconfig", g.kubeconfig())
	} else {
		config["clientConnection"] = object{"kubeconfig": g.kubeconfig()}
	}

	if g.flip() { // otherwise it generates one
		serving := g.pair()
		config["tlsCertFile"] = serving.Cert
		config["tlsPrivateKeyFile"] = serving.Key
	} else if c == model.Kubelet {
		cert, key := g.issue(g.keys)
		requested := g.dir + "/work/pki/kubelet-server-current.pem"
		testenv.CreateFile(g.t, requested, cert+key, 0o600)
		g.used = append(g.used, requested)
		args = append(args, g.flags("cert-dir", filepath.Dir(requested))...)
	}
	args = append(args, g.flags("config", g.document(config))...)
	if slices.Contains(staticPods, c) && g.flip() {
		g.at.Origins[c] = model.FoundPods
		g.pod(c, args)
	} else {
		g.unit(g.at.Service(c), args)
	}
}

// pod writes a manifest, whose volume may be mounted at another path than it has on the host.
func (g *generator) pod(c model.Component, args []string) {
	mount := g.pick(g.dir, "/mounted")
	var command []string
	for _, flag := range edit.ReadArguments(args) {
		command = append(command, "--"+flag.Name+"="+strings.Replace(edit.Resolve(g.dir+"/work", flag.Value), g.dir, mount, 1))
	}

	name := c.String() + ".yaml"
	g.units[podPrefix+name] = g.used
	manifest := g.document(object{"kind": "Pod", "spec": object{"volumes": []object{{"name": "v", "hostPath": object{"path": g.dir}}},
		"containers": []object{{"command": command, "volumeMounts": []object{{"name": "v", "mountPath": mount}}}}}})
	testenv.CreateFile(g.t, filepath.Join(g.at.Kubelet.Manifests, name), string(testenv.Must(os.ReadFile(manifest))), 0o600)
	g.used = nil
}

func (g *generator) others(strangers pki.Shared) {
	for _, s := range []struct {
		name string
		ca   pki.Shared
	}{{"by-ca.service", g.keys}, {"unrelated.service", strangers}} {
		cert, key := g.issue(s.ca)
		g.unit(s.name, g.flags("etcd-certfile", g.write(cert), "etcd-keyfile", g.write(key)))
	}
	g.unit("by-etcd.service", g.flags("endpoints", "https://192.0.2.9:2379,https://192.0.2.1:2379"))
}

func generate(t *testing.T, seed uint64, keys, strangers pki.Shared) *generator {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 0)), t: t, dir: t.TempDir(), keys: keys, at: layout.Systemd(),
		units: map[string][]string{}, pairs: map[string]string{}}
	for _, c := range Core {
		g.at.Units[c] = g.pick("", "my-", "k8s@") + c.String()
	}
	testenv.CreateFile(t, g.dir+"/unused", string(keys.CA.Cert), 0o600)

	g.at.Kubelet.Manifests = g.dir + "/manifests"
	g.etcd()
	g.apiServer()
	for _, c := range Clients {
		g.client(c)
	}
	g.others(strangers)
	return g
}

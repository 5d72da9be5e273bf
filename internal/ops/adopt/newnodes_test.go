package adopt

import (
	"context"
	"os"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/testenv"
)

// overheard runs scripts locally, and records all that they print.
type overheard struct {
	thisMachine
	output string
}

func (h *overheard) Run(ctx context.Context, c host.Cmd) (host.Result, error) {
	res, err := h.thisMachine.Run(ctx, c)
	h.output += string(res.Stdout) + string(res.Stderr)
	return res, err
}

func TestReadRegistries(t *testing.T) {
	const table = `[plugins."io.containerd.grpc.v1.cri".registry`
	const hub = table + ".mirrors.\"docker.io\"]\n  endpoint = [\n\"https://registry-1.docker.io\",\n] # the default\n"
	const hubHosts = "server = \"https://docker.io\"\n[host.\"https://registry-1.docker.io\"]\n  capabilities = [\"pull\",\"resolve\"]\n" +
		"  skip_verify = false\n"
	for name, c := range map[string]struct {
		files map[string]string
		want  string
	}{
		"no files": {},
		"defaults": {map[string]string{"certs.d/docker.io/hosts.toml": hubHosts, "config.toml": table + ".configs]\n" + hub +
			"# " + table + ".mirrors.\"old.example\"]\n" + table + ".mirrors.\"empty.example\"]\n[grpc]\naddress = \"x\"\n"}, ""},
		"mirror of Docker Hub": {map[string]string{"config.toml": strings.Replace(hub, "registry-1.docker.io", "m.example", 1)}, "docker.io"},
		"credentials": {map[string]string{"config.toml": table + ".configs.'a.example:5000'.auth]\npassword = \"hidden\"\n" +
			table + ".auths.\"https://me:hidden@b.example/v2\"]\nauth = \"hidden\"\n" + table + ".configs.bare.tls]\ninsecure_skip_verify = true\n"},
			"a.example:5000 b.example bare"},
		"imports, inline tables and dotted keys": {map[string]string{"config.toml": "imports = [\n'conf.d/*.toml', # hidden\n]\n",
			"conf.d/a.toml": "imports = ['../config.toml']\n" + table + "]\nconfigs = {'a.example' = {auth.password = '''\nhidden = '1'\n'''}}\n" +
				`mirrors."b.example".endpoint = ["https://me:\"hidden@m.example"]`}, "a.example b.example"},
		"hosts directories": {map[string]string{"config.toml": table + "]\n  config_path = 'DIR/none:DIR/own'\n",
			"own/c.example/ca.crt": "MII\n", "certs.d/unused.example/hosts.toml": hubHosts,
			"own/docker.io/hosts.toml": hubHosts + "[host.\"https://registry-1.docker.io\".header]\nauthorization = \"hidden\"\n"},
			"c.example docker.io"},
	} {
		dir, h := t.TempDir(), &overheard{}
		for file, text := range c.files {
			testenv.CreateFile(t, dir+"/"+file, strings.ReplaceAll(text, "DIR", dir), 0o600)
		}
		s := Seen{Certs: map[string][]byte{},
			Processes: []Process{{Name: "containerd", Argv: []string{"containerd", "-c", dir + "/config.toml"}}}}
		err := s.readFiles(t.Context(), h)
		if got := strings.Join(s.Registries, " "); err != nil || got != c.want || strings.Contains(h.output, "hidden") {
			t.Errorf("%s: got %q, want %q: %v", name, got, c.want, err)
		}
	}
}

func TestRegistryFindings(t *testing.T) {
	f := unitCluster(t, 2, "api.internal:6443")
	f.API.Kubeadm += "imageRepository: hub.internal:5000/k8s\n"
	if text := summary(t, f); strings.Contains(text, "image pulls") {
		t.Error(text)
	}
	for i := range f.Machines {
		s := &f.Machines[i].Seen
		s.Registries, s.HostsFile = []string{"docker.io", "hub.internal:5000"}, s.HostsFile+"10.0.0.11 hub.internal\n"
	}
	worker(f).Registries = []string{"docker.io", "quay.io"}
	testenv.Contains(t, summary(t, f), "w1: containerd has registry settings for quay.io\n",
		"/etc/containerd/certs.d", "cp1, cp2, w1: /etc/hosts has a line for hub.internal,")
}

func TestKubeletAccess(t *testing.T) {
	for shown, warns := range map[string]bool{
		`IPAddressAllow=\nIPAddressDeny=`: false,
		`IPAddressAllow=127.0.0.0/8 10.233.64.0/18 10.0.0.11/32 10.0.0.21/32\nIPAddressDeny=::/0 0.0.0.0/0`: true,
		`IPAddressAllow=127.0.0.0/8 10.0.0.0/24\nIPAddressDeny=::/0 0.0.0.0/0`:                              false,
		`IPAddressAllow=\nIPAddressDeny=192.0.2.0/24`:                                                       false,
	} {
		s := inspectLocally(t, os.Getpid(), `case $* in show?kubelet.service) printf '`+shown+`\n' ;; esac`)
		f := unitCluster(t, 1, "api.internal:6443")
		worker(f).KubeletDeny, worker(f).KubeletAllow = s.KubeletDeny, s.KubeletAllow
		if text := summary(t, f); strings.Contains(text, "warning: w1: the kubelet's unit restricts") != warns {
			t.Errorf("%s:\n%s", shown, text)
		}
	}
}

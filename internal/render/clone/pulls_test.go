package clone

import (
	"maps"
	"path"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/render/component/componenttest"
	"quorate.dev/quorate/internal/util/testenv"
)

func pullSource(files map[string]string) PullSource {
	return PullSource{Runtime: []string{"/usr/bin/containerd"}, Read: func(pattern string) (map[string]string, error) {
		found := maps.Clone(files)
		maps.DeleteFunc(found, func(name, _ string) bool { return !testenv.Must(path.Match(pattern, name)) })
		return found, nil
	}}
}

const registryTable = "[plugins.'io.containerd.grpc.v1.cri'.registry]\n"

func TestDefaultPullSettingsAreNotCopied(t *testing.T) {
	s := pullSource(map[string]string{
		"/etc/containerd/config.toml": registryTable + "mirrors.'docker.io'.endpoint = ['https://registry-1.docker.io']"})
	if files, omitted, err := s.For(componenttest.Prod("w1"), ""); len(files)+len(omitted) > 0 || err != nil {
		t.Error(files, omitted, err)
	}
}

func TestPullSettings(t *testing.T) {
	const dir, cert = "/etc/containerd/", "-----BEGIN CERTIFICATE-----\nMII\n-----END CERTIFICATE-----"
	s := pullSource(map[string]string{"/srv/ca.crt": "the CA", dir + "certs.d/quay.io/hosts.toml": "ca = '/srv/gone.crt'",
		dir + "config.toml": registryTable + "mirrors.'*'.endpoint = ['hub.test/v2/all']\n" +
			"configs.'hub.test' = {tls = {ca_file = '/srv/ca.crt'}, auth = {username = 'me', password = 'hidden'}}"})
	s.Proxy = "https_proxy=http://me:hidden@proxy.test\nHTTP_PROXY=localhost:3128\nno_proxy=a%b"
	s.Hosts, s.Logins, s.CAs = "192.0.2.1 hub.test", "{}", map[string]string{"a": "a key\n" + cert}
	to := componenttest.Prod("w1")
	files, omitted, err := s.For(to, "")
	testenv.Check(t, err)
	for name, want := range map[string]string{
		"certs.d/_default/hosts.toml":         "override_path = true\n  ca = \"" + dir + "copied/srv/ca.crt\"",
		"certs.d/hub.test/hosts.toml":         `[host."https://hub.test"]`,
		"copied/srv/ca.crt":                   "the CA",
		"copied/trusted/ca.crt":               cert,
		"copied/proxy.env":                    `HTTPS_PROXY="http://me:hidden@proxy.test"`,
		"conf.d/00-registry-credentials.toml": "hidden",
	} {
		testenv.Contains(t, files[dir+name], want)
	}
	unit, said := files["/etc/systemd/system/containerd.service.d/00-image-pulls.conf"], strings.Join(omitted, "\n")
	testenv.Contains(t, unit, "SSL_CERT_DIR="+dir+"copied/trusted:", "NO_PROXY=a%%b,localhost,", to.Self.Address)
	testenv.Contains(t, said, "/srv/gone.crt", "the line for hub.test", "loopback")
	if strings.Contains(unit+said, "hidden") {
		t.Error(unit, said)
	}
	to.OwnRuntime = true
	if files, _, _ = s.For(to, ""); !maps.Equal(files, map[string]string{"/var/lib/kubelet/config.json": "{}\n"}) {
		t.Errorf("a host with its own runtime gets %q", files)
	}
}

func TestImplicitDropInsAreCopiedIfInEffect(t *testing.T) {
	for i, c := range []struct{ version, config string }{{"v2.3.9", "version = 3"}, {"v2.3.9", "imports = []"}, {"v2.3.8", "version = 3"}} {
		s := pullSource(map[string]string{"/etc/containerd/config.toml": c.config,
			"/etc/containerd/conf.d/hub.toml": registryTable + "mirrors.'docker.io'.endpoint = ['https://hub.test']"})
		s.Version = "containerd github.com/containerd/containerd/v2 " + c.version + " 0123abc"
		files, _, err := s.For(componenttest.Prod("w1"), "")
		if err != nil || strings.Contains(files["/etc/containerd/certs.d/docker.io/hosts.toml"], "hub.test") != (i == 0) {
			t.Errorf("%+v: %q, %v", c, files, err)
		}
	}
}

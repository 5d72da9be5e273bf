package spec

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"quorate.dev/quorate/internal/util/testenv"
)

// The cluster file must be a regular file: reading a pipe without a writer blocks, and /dev/zero never ends.
func TestLoadRefusesWhatIsNoFile(t *testing.T) {
	dir := t.TempDir()
	fifo := filepath.Join(dir, "fifo")
	if err := syscall.Mkfifo(fifo, 0o600); err != nil {
		t.Fatal(err)
	}
	large := filepath.Join(dir, "large")
	testenv.WriteFile(t, large, good+strings.Repeat("#\n", 2<<20), 0o600)
	for path, want := range map[string]string{
		fifo: "is a pipe, not a file", "/dev/zero": "is a device, not a file", dir: "is a directory, not a file", large: "limit of 4 MiB",
	} {
		got := make(chan error, 1)
		go func() {
			_, _, err := Load(path)
			got <- err
		}()
		select {
		case err := <-got:
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: %v; want %s", path, err, want)
			}
		case <-time.After(time.Minute):
			t.Fatalf("%s: no answer", path) // the goroutine keeps reading
		}
	}
}

// The same applies to files that the cluster file refers to.
func TestLoadNamedPipe(t *testing.T) {
	dir := t.TempDir()
	if err := syscall.Mkfifo(filepath.Join(dir, "key"), 0o600); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(dir, "cluster.yaml")
	testenv.WriteFile(t, file, strings.Replace(good, "  hosts", "  ssh: {keyFile: key}\n  hosts", 1), 0o600)
	got := make(chan error, 1)
	go func() {
		_, _, err := Load(file)
		got <- err
	}()
	select {
	case err := <-got:
		if err == nil || !strings.Contains(err.Error(), "spec.ssh.keyFile: "+filepath.Join(dir, "key")+" is a pipe") {
			t.Error(err)
		}
	case <-time.After(time.Minute):
		t.Fatal("no answer")
	}
}

// A password file must not be readable by others, as ssh requires of keys.
func TestLoadChecksModesOfPasswordFiles(t *testing.T) {
	dir := t.TempDir()
	file, password := filepath.Join(dir, "cluster.yaml"), filepath.Join(dir, "pw")
	for _, key := range []string{"passwordFile", "sudoPasswordFile", "jumpPasswordFile"} {
		text := strings.Replace(good, "  hosts", "  ssh: {jump: bastion, "+key+": pw}\n  hosts", 1)
		testenv.WriteFile(t, file, text, 0o600)
		for mode, want := range map[os.FileMode]string{0o600: "", 0o644: "others can read it", 0o660: "others can read it"} {
			testenv.WriteFile(t, password, "x", 0o600)
			if err := os.Chmod(password, mode); err != nil {
				t.Fatal(err)
			}
			_, _, err := Load(file)
			if want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want) ||
				!strings.Contains(err.Error(), "spec.ssh."+key)) {
				t.Errorf("%s %o: %v; want %q", key, mode, err, want)
			}
		}
	}
}

// Beyond a limit, errors are only counted: printing 100,000 would take 27 MB.
func TestManyMistakes(t *testing.T) {
	var b strings.Builder
	b.WriteString(good)
	for i := range 5000 {
		fmt.Fprintf(&b, "    - {name: H%d, address: 10.0.0.999, roles: [x]}\n", i)
	}
	_, _, err := Parse("cluster.yaml", []byte(b.String()))
	if err == nil {
		t.Fatal("no mistakes")
	}
	lines := strings.Split(err.Error(), "\n")
	if len(lines) != 51 || !strings.HasPrefix(lines[0], "cluster.yaml:9:") ||
		!strings.HasPrefix(lines[50], "cluster.yaml: 14950 more errors; ") {
		t.Errorf("%d lines, the last is %q", len(lines), lines[len(lines)-1])
	}
}

// Validation stops at a limit: checking half a million unknown keys would take 48 s.
func TestTooManyMistakesToLookFor(t *testing.T) {
	var b strings.Builder
	b.WriteString(good)
	for i := 0; b.Len() < MaxFile; i++ {
		fmt.Fprintf(&b, "  k%x:\n", i)
	}
	_, _, err := Parse("cluster.yaml", []byte(b.String()))
	var invalid *Invalid
	if !errors.As(err, &invalid) || len(invalid.Issues) != maxIssues ||
		!strings.HasSuffix(err.Error(), "at least 9950 more errors; fix these first") {
		t.Error(err)
	}
}

func TestHostsAreLimited(t *testing.T) {
	var b strings.Builder
	b.WriteString(good)
	for i := range 10_000 {
		fmt.Fprintf(&b, "    - {name: h%d, address: 11.0.%d.%d, roles: [worker]}\n", i, i>>8, i&255)
	}
	_, _, err := Parse("cluster.yaml", []byte(b.String()))
	if err == nil || !strings.Contains(err.Error(), "spec.hosts: 10001 hosts; expected at most 10000: Kubernetes is designed for clusters "+
		"of up to 5000 nodes") {
		t.Fatal(err)
	}
	if n := strings.Count(err.Error(), "\n"); n > 0 {
		t.Errorf("%d more lines: %v", n, err)
	}
}

// This measures total allocation, an upper bound on peak memory.
func TestThousandHostsTakeLittleMemory(t *testing.T) {
	var b strings.Builder
	b.WriteString(strings.Replace(good, "  hosts", "  network: {podCIDR: 10.128.0.0/9, nodeCIDRMaskSize: 24}\n  hosts", 1))
	for i := range 1000 {
		fmt.Fprintf(&b, "    - {name: h%d, address: 11.0.%d.%d, roles: [worker]}\n", i, i>>8, i&255)
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	if _, _, err := Parse("cluster.yaml", []byte(b.String())); err != nil {
		t.Fatal(err)
	}
	runtime.ReadMemStats(&after)
	if mib := (after.TotalAlloc - before.TotalAlloc) >> 20; mib > 100 {
		t.Errorf("%d MiB", mib)
	}
}

// Nonsensical values get a clear message with a position.
func TestHostileValues(t *testing.T) {
	for _, test := range []struct{ old, new, want string }{
		{"v1.36.3", `!!int "x"`, `cluster.yaml:5:16: spec.kubernetes.version: "x" has the tag !!int and is not valid; expected a string`},
		{"  hosts", "  pki: {caDays: !!int \"x\"}\n  hosts", `cluster.yaml:7:9: spec.pki.caDays: "x" has the tag !!int and is not valid; ` +
			"expected a whole number"},
		{"  hosts", "  addons: {metricsServer: !!bool \"x\"}\n  hosts", `"x" has the tag !!bool and is not valid; expected true or false`},
		{"  hosts", "  pki: {caDays: 99999999999999999999}\n  hosts", "99999999999999999999 is too large; expected a whole number"},
		{"prod}", "\xff}", "cluster.yaml:3:18: byte 0xff is not UTF-8; expected UTF-8 text"},
		{"prod}", "Grüße\x80}", "cluster.yaml:3:23: byte 0x80 is not UTF-8; expected UTF-8 text"},
		{"prod}", "p\x00d}", "cluster.yaml:3:19: control character U+0000; expected text"},
		{"prod}", "p\x1b[2Jd}", "cluster.yaml:3:19: control character U+001B; expected text"},
		{"prod}", "p\u009bd}", "cluster.yaml:3:19: control character U+009B; expected text"},
		{"  hosts", "  kubeletConfiguration: {zzzzzzzz: 1}\n  hosts",
			"spec.kubeletConfiguration.zzzzzzzz: unknown key; expected a key of KubeletConfiguration; the closest are "},
		{"  hosts", "  kubeletConfiguration: {evictionSoftly: 1}\n  hosts", "did you mean evictionSoft?"},
		{"  hosts", "  kubeProxyConfiguration: {listenOn: 1}\n  hosts", "spec.kubeProxyConfiguration.listenOn: unknown key; expected "},
		{"  hosts", "  artifacts: {source: upstream, versions: {etc: 3.6.8}}\n  hosts",
			"cluster.yaml:7:44: spec.artifacts.versions.etc: unknown component; did you mean etcd?"},
		{"  hosts", "  artifacts: {versions: {etcd: latest}}\n  hosts",
			"cluster.yaml:7:26: spec.artifacts.versions.etcd: latest is not a version; expected "},
		{"  hosts", "  artifacts: {source: upstream, baseURLs: {k8s.io: 'https://x'}}\n  hosts",
			"cluster.yaml:7:44: spec.artifacts.baseURLs[k8s.io]: unknown host; "},
		{"  hosts", "  artifacts: {source: upstream, baseURLs: {dl.k8s.io: 'ftp://x'}}\n  hosts",
			"cluster.yaml:7:44: spec.artifacts.baseURLs[dl.k8s.io]: ftp://x is not an HTTP(S) URL"},
		{"  hosts", "  artifacts: {source: upstream, baseURLs: {dl.k8s.io: 'https://me:pw@x'}}\n  hosts",
			"spec.artifacts.baseURLs[dl.k8s.io]: contains a user name or password, and the file is copied into the cluster; " +
				"expected a URL without credentials; if the mirror requires them"},
		{"  hosts", "  artifacts: {source: upstream, baseURLs: {dl.k8s.io: 'https://x/?token=pw'}}\n  hosts", "contains a query"},
		{"  hosts", "  artifacts: {source: upstream, checksums: {dl.k8s.io/x: abc}}\n  hosts",
			"spec.artifacts.checksums[dl.k8s.io/x]: abc is not a SHA-256"},
		{"  hosts", "  artifacts: {source: upstream, checksums: {example.org/x: " + strings.Repeat("a", 64) + "}}\n  hosts",
			"is not under dl.k8s.io"},
	} {
		_, _, err := Parse("cluster.yaml", []byte(strings.Replace(good, test.old, test.new, 1)))
		switch {
		case err == nil || !strings.Contains(err.Error(), test.want):
			t.Errorf("%q: got %v; want %s", test.new, err, test.want)
		case len(err.Error()) > 500:
			t.Errorf("%q: %d bytes", test.new, len(err.Error()))
		case strings.Contains(err.Error(), ":pw"):
			t.Errorf("%q: the password is in %v", test.new, err)
		}
	}
}

// A flag's value ends up on one line of a unit file.
func TestExtraArgsStayOnOneLine(t *testing.T) {
	for value, want := range map[string]string{
		`"a\nExecStartPre=/bin/sh -c evil"`: "U+000A", `"a\r"`: "U+000D", `"a\0b"`: "U+0000", `"a\x1b"`: "U+001B", `"a\Nb"`: "U+0085",
		`"a	c"`: "U+0009", `"a b ü"`: "", `"a\\nb"`: "",
	} {
		for _, component := range ComponentNames() {
			flag := cmp.Or(map[string]string{"etcd": "log-outputs"}[component], "vmodule")
			text := strings.Replace(good, "  hosts", "  components: {"+component+": {extraArgs: {"+flag+": "+value+"}}}\n  hosts", 1)
			_, _, err := Parse("cluster.yaml", []byte(text))
			if want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want+" in its value") ||
				!strings.Contains(err.Error(), "cluster.yaml:7:")) {
				t.Errorf("%s %s: %v; want %q", component, value, err, want)
			}
		}
	}
}

// Flags that weaken security are accepted with a warning.
func TestWarnsOfInsecureFlags(t *testing.T) {
	api, kubelet := "components: {kube-apiserver: {extraArgs: {%s}}}", "components: {kubelet: {extraArgs: {%s}}}"
	for _, test := range []struct{ format, text, want string }{
		{api, `authorization-mode: "Node,AlwaysAllow"`, "anyone may do anything"},
		{api, `authorization-mode: RBAC`, "without Node, a kubelet"},
		{api, `authorization-mode: Node`, "without RBAC"},
		{api, `authorization-mode: "Node,RBAC,Webhook"`, ""},
		{api, `authorization-config: /etc/x`, "replaces Node and RBAC"},
		{api, `enable-admission-plugins: PodSecurity`, "without NodeRestriction"},
		{api, `enable-admission-plugins: "NodeRestriction,AlwaysPullImages"`, ""},
		{api, `enable-admission-plugins: "NodeRestriction,AlwaysAdmit"`, "AlwaysAdmit"},
		{api, `disable-admission-plugins: "NodeRestriction"`, "without NodeRestriction"},
		{api, `disable-admission-plugins: "ServiceAccount"`, "ServiceAccount"},
		{api, `disable-admission-plugins: "DefaultIngressClass"`, ""},
		{api, `token-auth-file: /etc/tokens.csv`, "never expire"},
		{api, `profiling: "true"`, "profil"},
		{api, `tls-min-version: VersionTLS10`, "TLS"},
		{api, `tls-min-version: VersionTLS13`, ""},
		{api, `service-account-lookup: "false"`, "deleted"},
		{api, `v: "4"`, ""},
		{kubelet, `anonymous-auth: "true"`, "anyone who can reach port 10250"},
		{kubelet, `anonymous-auth: "false"`, ""},
		{kubelet, `authorization-mode: AlwaysAllow`, "AlwaysAllow"},
		{kubelet, `read-only-port: "10255"`, "without authentication"},
		{kubelet, `read-only-port: "0"`, ""},
		{"kubeletConfiguration: {%s}", `readOnlyPort: 10255`, "without authentication"},
		{"kubeletConfiguration: {%s}", `readOnlyPort: 0`, ""},
		{"kubeletConfiguration: {%s}", `authentication: {anonymous: {enabled: true}}`, "anyone who can reach port 10250"},
		{"kubeletConfiguration: {%s}", `authentication: {anonymous: {enabled: false}}`, ""},
		{"kubeletConfiguration: {%s}", `authentication: {webhook: {enabled: false}}`, "service account tokens"},
		{"kubeletConfiguration: {%s}", `authorization: {mode: AlwaysAllow}`, "AlwaysAllow"},
		{"kubeletConfiguration: {%s}", `rotateCertificates: false`, "expires"},
		{"components: {etcd: {extraArgs: {%s}}}", `unsafe-no-fsync: "true"`, "power"},
		{"components: {kube-controller-manager: {extraArgs: {%s}}}", `use-service-account-credentials: "false"`, "one identity"},
	} {
		setting := fmt.Sprintf(test.format, test.text)
		_, warnings, err := Parse("cluster.yaml", []byte(strings.Replace(good, "  hosts", "  "+setting+"\n  hosts", 1)))
		switch {
		case err != nil:
			t.Errorf("%s: %v", setting, err)
		case test.want == "" && len(warnings) > 0:
			t.Errorf("%s: %v", setting, warnings)
		case test.want == "":
		case len(warnings) != 1 || warnings[0].Kind != Insecure || warnings[0].Line != 7 || !strings.Contains(warnings[0].String(), test.want):
			t.Errorf("%s: %v; want %s", setting, warnings, test.want)
		}
	}
}

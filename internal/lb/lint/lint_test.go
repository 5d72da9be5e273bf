package lint

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/util/goldentest"
	"quorate.dev/quorate/internal/util/testenv"
)

var three = Known{Addresses: map[string]string{"cp1": "192.0.2.11", "cp2": "192.0.2.12", "cp3": "192.0.2.13"}, Port: "6443"}

// TestGolden lints complete files that are based on popular guides, and compares the findings with golden files.
func TestGolden(t *testing.T) {
	files, _ := filepath.Glob("testdata/*.c*f*")
	if len(files) == 0 {
		t.Fatal("no files to judge")
	}
	for _, name := range files {
		if strings.HasSuffix(name, ".golden") {
			continue
		}
		t.Run(filepath.Base(name), func(t *testing.T) {
			text := testenv.ReadFile(t, name)
			f, err := Lint(filepath.Base(name), text, three)
			if err != nil {
				t.Fatal(err)
			}
			goldentest.Check(t, name+".golden", Report{Files: []File{f}}.Text())
		})
	}
}

func TestLint(t *testing.T) {
	for name, c := range map[string]struct{ text, says string }{
		"no configuration": {"hello: world\n", "not an nginx, HAProxy or keepalived configuration"},
		"empty":            {"", "not an nginx, HAProxy or keepalived configuration"},
		"open block":       {"stream {\n upstream a { server x; }\n", "line 1: the block that begins here does not end"},
		"brace too many":   {"events {}\n}\n", "line 2: } without {"},
		"too deep":         {"stream " + strings.Repeat("{ a ", 40), "nested more than 32 deep"},
		"http proxy":       {"http { upstream a { server 192.0.2.11:6443; } }", "it terminates TLS"},
		"include":          {"events {}\nstream { include stream.d/*.conf; }", "files too: stream.d/*.conf"},
		"idle time of a frontend": {"defaults\n timeout client 30s\n timeout server 1h\n timeout connect 2s\nfrontend f\n timeout tunnel 1h\n" +
			" default_backend b\nbackend b\n server cp1 192.0.2.11:6443\n", "timeout client"},
		"weight and nopreempt": {"vrrp_script lb {\n script /bin/x\n weight -20\n}\nvrrp_instance a {\n nopreempt\n virtual_router_id 1\n" +
			" virtual_ipaddress {\n 192.0.2.9\n }\n track_script {\n lb\n }\n}\n", "with nopreempt the virtual IP stays here"},
		"included file": {"upstream a { server 192.0.2.11:6443; }\nserver { proxy_pass a; proxy_timeout 5m; }",
			":2: proxy_timeout: connections that are idle for 5m0s"},
		"direct proxy_pass": {"stream { server { listen 1; proxy_pass 192.0.2.1:6443; } }", "192.0.2.1 is not a control plane node"},
		"quoted brace": {"stream { log_format a 'x { y'; server { proxy_pass 192.0.2.11:6443; proxy_protocol on; } }",
			"API servers do not understand it"},
		"haproxy http":        {"listen a\n mode http\n server x 192.0.2.11:6443\n", ":2: mode http"},
		"haproxy plain check": {"listen a\n option httpchk GET /readyz\n server x 192.0.2.11:6443 check\n", ":2: the checks are plain HTTP"},
		"haproxy path": {"listen a\n option httpchk\n http-check send meth GET uri /livez\n server x 192.0.2.11:6443 check check-ssl\n",
			`request "/livez"`},
		"haproxy ends in order": {"listen a\n option httpchk GET /readyz\n timeout connect 2s\n" +
			" server x 192.0.2.11:6443 check check-ssl inter 1s fall 2 on-marked-down shutdown-sessions\n",
			"note: f:2: an API server that shuts down gracefully"},
		"haproxy no check": {"listen a\n server x 192.0.2.11:6443\n", "x has no health check"},
		"haproxy, not the last resort": {"frontend a\n use_backend b if { nbsrv(c) lt 1 }\n default_backend b\n" +
			"backend b\n server x 192.0.2.11:6443\n", "x has no health check"},
		"haproxy short server": {"listen a\n server x\n server y 192.0.2.11:6443\n", "y has no health check"},
		"haproxy wrong port":   {"listen a\n server x 192.0.2.11:443 check\n server y 192.0.2.12:6443\n", "listens on port 6443, not 443"},
		"haproxy names": {"listen a\n server x cp1:6443 check\n server y cp9.example:6443 check\n",
			"whether cp9.example is a control plane node is unknown"},
		"keepalived alone":      {"global_defs {\n}\n", "no vrrp_instance"},
		"keepalived no address": {"vrrp_instance a {\n interface eth0\n virtual_router_id 1\n}\n", "no virtual_ipaddress"},
	} {
		t.Run(name, func(t *testing.T) {
			f, err := Lint("f", []byte(c.text), three)
			got := Report{Files: []File{f}}.Text() + fmt.Sprint(err)
			if !strings.Contains(got, c.says) {
				t.Errorf("it does not say %q:\n%s", c.says, got)
			}
		})
	}
}

// TestUnknown checks that without a cluster, only the file itself is checked.
func TestUnknown(t *testing.T) {
	f, err := Lint("f", []byte("stream { server { proxy_pass 192.0.2.1:6443; proxy_connect_timeout 1s; } }"), Known{})
	if err != nil || len(f.Findings) != 1 || !strings.Contains(f.Findings[0].Problem, "no health checks") {
		t.Errorf("%+v %v", f, err)
	}
}

func TestMentions(t *testing.T) {
	for _, c := range []struct {
		text, address string
		want          bool
	}{
		{"curl https://192.0.2.1:6443/", "192.0.2.1", true},
		{"curl https://192.0.2.10:6443/", "192.0.2.1", false},
		{"curl https://10.192.0.2.1 192.0.2.1", "192.0.2.1", true},
		{"curl https://[fd00::1]:6443/", "fd00::1", true},
		{"curl https://[fd00::12]:6443/", "fd00::1", false},
	} {
		if got := mentions(c.text, c.address); got != c.want {
			t.Errorf("%q in %q: %v", c.address, c.text, got)
		}
	}
}

// FuzzLint checks that no text causes a panic or an endless loop, and that every finding's line is within the text.
func FuzzLint(f *testing.F) {
	files, _ := filepath.Glob("testdata/*.c*f*")
	for _, name := range files {
		if text, err := os.ReadFile(name); err == nil {
			f.Add(text)
		}
	}
	f.Add([]byte("listen a\n server x\n"))
	f.Add([]byte("stream { server { proxy_pass"))
	f.Fuzz(func(t *testing.T, text []byte) {
		file, err := Lint("f", text, three)
		lines := strings.Count(string(text), "\n") + 1
		for _, one := range file.Findings {
			if one.Line < 0 || one.Line > lines || one.Problem == "" || one.Fix == "" {
				t.Fatalf("%+v in %d lines (%v)", one, lines, err)
			}
		}
	})
}

// A measured idle timeout has the same threshold as a configured one: ten minutes.
func TestIdled(t *testing.T) {
	for _, c := range []struct {
		carried time.Duration
		cut     bool
		passed  bool
		says    string
	}{
		{50 * time.Second, true, false, "closed after being idle for 50s"},
		{12 * time.Minute, true, true, "note: api:8443 from w1: a connection was closed after being idle for 12m0s"},
		{11 * time.Minute, false, true, "no problems found"},
	} {
		r := Report{Files: []File{Idled("api:8443 from w1", c.carried, c.cut)}}
		if r.Passed() != c.passed || !strings.Contains(r.Text(), "api:8443 from w1") || !strings.Contains(r.Text(), c.says) {
			t.Errorf("%v, cut %v: %v %s", c.carried, c.cut, r.Passed(), r.Text())
		}
	}
}

// Check rules can open their own TLS connection, and send the HTTP request themselves.
func TestChecksThatConnectByTLS(t *testing.T) {
	const head = "defaults\n mode tcp\n timeout connect 2s\n timeout client 1h\n timeout server 1h\nlisten api\n"
	const server = " server cp1 192.0.2.11:6443 check verify none inter 1s fall 2 on-marked-down shutdown-sessions\n"
	for _, check := range []string{
		" option httpchk\n http-check connect ssl alpn h2\n http-check send meth GET uri /readyz\n http-check expect status 200\n",
		" option tcp-check\n tcp-check connect ssl\n tcp-check send GET\\ /readyz\\ HTTP/1.0\\r\\n\\r\\n\n tcp-check expect string ok\n",
	} {
		f, err := Lint("haproxy.cfg", []byte(head+check+server), three)
		if err != nil {
			t.Fatal(err)
		}
		if text := (Report{Files: []File{f}}).Text(); strings.Contains(text, "plain HTTP") || strings.Contains(text, "only open a connection") {
			t.Errorf("%s:\n%s", check, text)
		}
	}
}

func TestVRIDsArePerIPFamily(t *testing.T) {
	const instance = "vrrp_instance %s {\n interface eth0\n virtual_router_id 1\n virtual_ipaddress {\n %s\n }\n}\n"
	for second, clash := range map[string]bool{"192.0.2.2": true, "2001:db8::2/64": false} {
		found, err := keepalived(fmt.Appendf(nil, instance+instance, "a", "192.0.2.1", "b", second), nil, nil)
		if err != nil || strings.Contains(fmt.Sprint(found), "is also used by") != clash {
			t.Errorf("with %s: %v, %v", second, found, err)
		}
	}
}

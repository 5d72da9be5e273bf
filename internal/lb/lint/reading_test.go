package lint

import (
	"fmt"
	"strings"
	"testing"
)

// check lints files that are passed together. A wanted text that begins with ! must be absent.
func check(t *testing.T, texts []string, wants ...string) {
	t.Helper()
	var parts []Part
	var r Report
	for i, text := range texts {
		parts = append(parts, Part{fmt.Sprint("f", i), []byte(text)})
	}
	for _, c := range Assemble(parts, nil) {
		files, err := c.Lint(Known{})
		if err != nil {
			t.Fatal(err)
		}
		r.Files = append(r.Files, files...)
	}
	for _, want := range wants {
		if text, absent := strings.CutPrefix(want, "!"); strings.Contains(r.Text(), text) == absent {
			t.Errorf("want %q for\n%s\ngot:\n%s", want, strings.Join(texts, "\n---\n"), r.Text())
		}
	}
}

func TestHAProxyServerWithoutPort(t *testing.T) {
	const idles, none = "idle for 45s", "nothing in it routes"
	for _, c := range [][3]string{
		{"*:6443", "10.1.0.1", idles}, {":80,:::6443", "10.1.0.1:", idles}, {":6440-6450", "10.1.0.1:0", idles},
		{":7443", "10.1.0.1:-1000", idles}, {":443", "10.1.0.1:+6000", idles}, {":443", "10.1.0.1", none}, {":6443", "10.1.0.1:+1", none},
		{":6443 ssl crt /a.pem", "10.1.0.1:6443", "f0:4: HAProxy terminates TLS"},
	} {
		text := "defaults\n timeout server 45s\nfrontend f\n bind " + c[0] + "\n default_backend b\nbackend b\n server a " + c[1]
		check(t, []string{text}, c[2])
	}
}

func TestPartsOfNginx(t *testing.T) {
	const upstream, found = "upstream K8s { server 10.1.0.1:6443; }\n", "!nothing in it routes"
	for text, want := range map[string]string{
		"server\n{\n listen 1;\n proxy_timeout 45s;\n proxy_pass k8s;\n}\n":                          "f0:4: proxy_timeout",
		"proxy_protocol on;\nserver {\n listen 1;\n proxy_pass k8s;\n}\n":                            "f0:1: proxy_protocol",
		"server {\n listen 1 ssl;\n proxy_pass k8s;\n}\n":                                            "f0:2: nginx terminates TLS",
		"server {\n listen 1;\n location / { proxy_pass https://k8s/; }\n}\n":                        "idle for 1m0s",
		"server {\n proxy_read_timeout 45;\n location / { proxy_pass https://k8s; }\n}\n":            "f0:2: proxy_read_timeout",
		"server {\n location /a { return 301 ${host}a; }\n location / { proxy_pass https://k8s; } }": "API servers behind an HTTP proxy",
	} {
		check(t, []string{text + upstream}, want, found)
		check(t, []string{text, upstream}, want, found)
	}
	check(t, []string{"server {\n set $to 10.1.0.1:6443;\n proxy_pass $to;\n}\n"}, found)
	check(t, []string{"server {\n listen 80;\n location / { proxy_pass http://10.1.0.1:3000; }\n}\n"}, "nothing in it routes")
}

func TestKeepalivedHostsTogether(t *testing.T) {
	host := func(weight string, settings ...string) string {
		return "vrrp_script up {\n script /bin/up\n weight " + weight + "\n}\nvrrp_instance k8s {\n virtual_router_id 7\n" +
			" virtual_ipaddress {\n 10.1.0.9\n }\n track_script {\n up\n }\n" + strings.Join(settings, "\n") + "\n}\n"
	}
	password := func(text string) string { return "authentication {\n auth_pass " + text + "\n}" }
	for _, c := range []struct {
		hosts []string
		want  string
	}{
		{[]string{host("-10", "priority 120"), host("-10")}, "error: f0:3: when up fails, the priority goes from 120 to 110, and no other host"},
		{[]string{host("-20", "priority 120"), host("-20")}, "error: f0:3"}, // an equal priority does not preempt
		{[]string{host("-21", "priority 120"), host("-21")}, "!error"},
		{[]string{host("2", "priority 102"), host("2")}, "error: f0:3: when up fails, the priority goes from 104 to 102"},
		{[]string{host("2", "priority 101"), host("2")}, "!error"},
		{[]string{host("0", "priority 200"), host("0")}, "!error"},
		{[]string{host("-200", "priority 255"), host("-200")}, "error: f0:3"},
		{[]string{host("-50", "priority 101"), host("0", "nopreempt")}, "the other hosts have nopreempt"},
		{[]string{host("-10", "priority 120")}, "note: f0:3: up: weight -10 moves the virtual IP only if another host has a priority above 110"},
		{[]string{host("0"), host("0", "virtual_router_id 8")}, "error: f1:13: virtual_router_id differs from that in f0"},
		{[]string{host("0", password("one")), host("0", password("two"))}, "auth_pass differs"},
		{[]string{host("0", password("12345678a")), host("0", password("12345678b"))}, "!error"},
	} {
		check(t, c.hosts, c.want)
	}
}

package service

import (
	"os/exec"
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
)

// Adopted servers are queried at the address where they listen. If etcd has two listeners, the one on the host's address has TLS.
func TestWhere(t *testing.T) {
	at := layout.Systemd()
	at.Origins = model.AllOf(model.FoundUnits)
	for _, c := range []struct{ listens, want string }{
		{"", "127.0.0.1 127.0.0.1"},
		{"LISTEN 0 4096 10.0.0.11:6443 0.0.0.0:*\nLISTEN 0 4096 127.0.0.1:2379 0.0.0.0:*\nLISTEN 0 4096 10.0.0.11:2379 0.0.0.0:*",
			"10.0.0.11 10.0.0.11"},
		{`LISTEN 0 4096 127.0.0.1:6443 0.0.0.0:* users:(("kube-apiserver",pid=7,fd=3))`, "127.0.0.1 127.0.0.1"},
		{`LISTEN 0 511 127.0.0.1:6443 0.0.0.0:* users:(("nginx",pid=7,fd=3))`, "127.0.0.2 127.0.0.1"},
		{"LISTEN 0 511 127.0.0.1:6443 0.0.0.0:*\nLISTEN 0 4096 10.0.0.11:6443 0.0.0.0:*", "10.0.0.11 127.0.0.1"},
		{"LISTEN 0 4096 *:6443 *:*\nLISTEN 0 4096 0.0.0.0:2379 0.0.0.0:*", "127.0.0.1 127.0.0.1"},
	} {
		out, err := exec.Command("sh", "-euc", at.Script("ss() { printf '%s\\n' '"+c.listens+"'; }\n"+Where(at)+`echo "$at_api $at_etcd"`)).
			CombinedOutput()
		if err != nil || string(out) != c.want+"\n" {
			t.Errorf("%v: %s; want %s", err, out, c.want)
		}
	}
}

//go:build lab

package e2e

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/ops/status"
	"quorate.dev/quorate/internal/util/testenv"
)

// testEtcdMaintenance tests the etcd commands on a healthy cluster: remote and local snapshots, corrupt ones, a full disk,
// defragmentation and an alarm.
func testEtcdMaintenance(t *testing.T, c *cluster) {
	etcdctl := func(args ...string) result {
		return run(t, c.dir, append(append([]string{"etcd"}, args...), "-f", filepath.Base(c.File))...)
	}
	var st status.Etcd
	if r := etcdctl("status", "-o", "json").want(t, 0); json.Unmarshal([]byte(r.out), &st) != nil {
		t.Fatal(r.out)
	}
	lead := st.Members[slices.IndexFunc(st.Members, func(m status.Member) bool { return m.Role == "leader" })]
	if len(st.Members) != len(c.controlPlanes()) || !st.Quorum || lead.Revision == 0 || lead.Quota == 0 {
		t.Errorf("%+v", st)
	}
	etcdctl("members").want(t, 0).says(t, lead.PeerURL, "voter")

	// A snapshot on the leader's host.
	at := strings.TrimSpace(etcdctl("snapshot", "save", "--with-keys").want(t, 0).out)
	host, file, _ := strings.Cut(at, ":")
	if host != string(lead.Host) {
		t.Errorf("%s is not from the leader, %s", at, lead.Host)
	}
	if modes := c.on(t, host, `stat -c %a "$1" "$1".keys.tar`, file); modes != "600\n600" {
		t.Errorf("modes %q", modes)
	}
	if differs := c.on(t, host, `cd / && tar -df "$1".keys.tar etc 2>&1 | grep -v -i -e 'mod time' || true
tar -tf "$1".keys.tar | grep -vc ^var/lib/quorate/backup/`, file); differs != "9" {
		t.Errorf("the keys beside the snapshot are not the host's: %s", differs)
	}
	c.on(t, host, `sed 's/a/b/' "$1" > "$(dirname "$1")/flipped.db"`, file)
	r := etcdctl("snapshot", "list").want(t, 1).says(t, file, "flipped.db", "BROKEN: it does not match its checksum")
	if !strings.Contains(r.out, " yes ") || !strings.Contains(r.out, " ok\n") {
		t.Errorf("the good one is not told as such:\n%s", r.out)
	}
	etcdctl("snapshot", "verify", at).want(t, 0).says(t, "is complete")
	etcdctl("snapshot", "verify", host+":"+filepath.Dir(file)+"/flipped.db").want(t, 1)

	// A full disk leaves nothing behind.
	c.on(t, host, `mount -t tmpfs -o size=100k tmpfs "$1"`, layout.Systemd().Own.Snapshots)
	etcdctl("snapshot", "save", "--host", host).want(t, 1).says(t, "no space left on device")
	c.hasNone(t, host, `ls -A "$1"; umount "$1"; rm "$1/flipped.db"`, layout.Systemd().Own.Snapshots)

	// A snapshot on this machine.
	local := filepath.Join(c.dir, "here.db")
	etcdctl("snapshot", "save", "--to", local).want(t, 0).says(t, "/etc/kubernetes/pki", "encryption.yaml", "--with-keys")
	etcdctl("snapshot", "save", "--to", local).want(t, 3).says(t, "already exists")
	text := testenv.ReadFile(t, local)
	run(t, c.dir, "etcd", "snapshot", "verify", local).want(t, 0)
	text[len(text)/2] ^= 1
	testenv.WriteFile(t, local, text, 0o600)
	run(t, c.dir, "etcd", "snapshot", "verify", local).want(t, 1).says(t, "does not match its checksum")

	r = etcdctl("defrag").want(t, 0)
	rows := strings.Split(strings.TrimSpace(r.out), "\n")
	if len(rows) != 1+st.Voters || !strings.HasPrefix(rows[len(rows)-1], string(lead.Host)) {
		t.Errorf("the leader, %s, is not the last:\n%s", lead.Host, r.out)
	}

	// Raise an alarm the way etcd itself does.
	c.on(t, host, `p=/etc/kubernetes/pki/etcd; curl -sf --cacert $p/ca.crt --cert $p/healthcheck-client.crt --key $p/healthcheck-client.key \
-d "{\"action\":\"ACTIVATE\",\"memberID\":\"$1\",\"alarm\":\"NOSPACE\"}" https://127.0.0.1:2379/v3/maintenance/alarm`, decimal(t, lead.ID))
	etcdctl("status").want(t, 1).says(t, fmt.Sprintf("alarm NOSPACE on %s", lead.Host), "etcd has quorum")
	etcdctl("alarm", "disarm").want(t, 3).says(t, "NOSPACE", "no answer")
	etcdctl("alarm", "disarm", "--yes").want(t, 0)
	etcdctl("alarm", "list").want(t, 0).says(t, "no alarms")
}

// decimal converts a hexadecimal ID to the form in etcd's JSON API.
func decimal(t *testing.T, hex string) string {
	t.Helper()
	n, err := strconv.ParseUint(hex, 16, 64)
	if err != nil {
		t.Fatal(err)
	}
	return strconv.FormatUint(n, 10)
}

package clone

import (
	"slices"
	"testing"

	"quorate.dev/quorate/internal/backup/files"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
)

func TestPathFor(t *testing.T) {
	for _, c := range []struct{ file, from, want string }{
		{"/ssl/member-cp1.pem", "cp1", "/ssl/member-new.pem"},
		{"/ssl/member-cp1-key.pem", "cp1", "/ssl/member-new-key.pem"},
		{"/ssl/cp1.example.com.crt", "cp1.example.com", "/ssl/new.crt"},
		{"/ssl/member-cp10.pem", "cp1", "/ssl/member-cp10.pem"},
		{"/etcd/ssl/etcd-member-etcd.pem", "etcd", "/etcd/ssl/etcd-member-new.pem"},
		{"/var/lib/etcd", "etcd", "/var/lib/etcd"},
		{"/ssl/ca.pem", "cp1", "/ssl/ca.pem"},
	} {
		if got := PathFor(c.file, c.from, "new"); got != c.want {
			t.Errorf("%s of %s becomes %s, want %s", c.file, c.from, got, c.want)
		}
	}
}

// A member that is configured by its environment file keeps all settings, and gets its own name, addresses and files.
func TestMemberWithEnvironmentFile(t *testing.T) {
	env := func(name, host, address, state string) string {
		return "# comment\nETCD_NAME=" + name + "\nETCD_LISTEN_PEER_URLS=https://" + address + ":2380\nETCD_ELECTION_TIMEOUT=5000\n" +
			"ETCD_INITIAL_CLUSTER_STATE=" + state + "\nETCD_CERT_FILE=/etc/ssl/db/member-" + host + ".pem\n" +
			"ETCDCTL_KEY=/etc/ssl/db/admin-" + host + "-key.pem\n"
	}
	unit := []edit.File{{Path: "/u", Text: "[Service]\nEnvironmentFile=/e\nExecStart=/usr/local/bin/etcd\n"}}
	p := Pair{From: Host{Name: "a", Address: "192.0.2.1"}, To: Host{Name: "b", Address: "192.0.2.2"}, InNames: true}
	for name, want := range map[string]string{"etcd-a": "etcd-b", "etcd1": "b", "a": "b"} {
		u, err := edit.ReadUnitEnv("ETCD_", unit, edit.File{Path: "/e", Text: env(name, "a", "192.0.2.1", "new")})
		if err != nil {
			t.Fatal(err)
		}
		if paths := files.PathsIn(u); len(paths) != 1 || paths[0] != "/etc/ssl/db/member-a.pem" {
			t.Errorf("it needs %v", paths)
		}
		if u, err = p.Unit(model.Etcd, u); err != nil {
			t.Fatal(err)
		}
		if got := string(p.Paths([]byte(u.Files()[1].Text))); got != env(want, "b", "192.0.2.2", "existing") {
			t.Errorf("the member %s is cloned as\n%s", name, got)
		}
	}
}

func TestMemberWithCertificatesInSystemDirectories(t *testing.T) {
	const unit = "[Service]\nExecStart=/usr/bin/etcd --cert-file=/etc/ssl/certs/db.pem --key-file=/etc/pki/tls/private/db.key " +
		"--trusted-ca-file=/etc/ssl/certs/ca-certificates.crt\n"
	u, err := edit.ReadUnitEnv("ETCD_", []edit.File{{Path: "/u", Text: unit}})
	if err != nil {
		t.Fatal(err)
	}
	if got := files.PathsIn(u); !slices.Equal(got, []string{"/etc/ssl/certs/db.pem", "/etc/pki/tls/private/db.key"}) {
		t.Errorf("it needs %v", got)
	}
}

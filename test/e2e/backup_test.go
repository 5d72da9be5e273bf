//go:build lab

package e2e

import (
	"fmt"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/backup/archive"
	"quorate.dev/quorate/internal/client/s3"
	"quorate.dev/quorate/internal/client/s3/s3test"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/ops/status"
	"quorate.dev/quorate/internal/util/lists"
)

// testBackupHosts tests the hosts' side of backups on cp1 and a dedicated etcd host, starting with a location that rejects their uploads.
func testBackupHosts(t *testing.T, c *cluster) {
	b := c.startBucket(t)
	check := func() result { return run(t, c.dir, "status", "-f", c.File) }
	c.backUpWithHistory(t, b)
	c.giveHostsKey(t, s3.Credentials{ID: s3test.WriteOnly.ID, Secret: "wrong"})
	c.apply(t).want(t, 0).says(t, "back up to "+b.url, "install the history recorder", "403 Forbidden")
	c.nothingToDo(t)
	check().want(t, 1).says(t, "could not upload the cluster's keys", "could not upload /var/lib/quorate/snapshots/")
	run(t, c.dir, "doctor", "-f", c.File).want(t, 1).says(t, "403 Forbidden")

	c.giveHostsKey(t, s3test.WriteOnly)
	c.apply(t).want(t, 0)
	b.awaitHistory(t, b.hasBackup(t))
	t.Log(check().want(t, 0).says(t, "Backups").out)
	c.on(t, "etcd1", `grep 'quorate_history_recorder_up.* 1$' /run/quorate-keep/quorate.prom && ! grep -r other /etc/quorate/backup-s3`)

	// A rotation must not use a key before it has been backed up.
	rotate := func() result {
		return run(t, c.dir, "rotate", "encryption-key", "--yes", "--accept-outage", "-f", c.File)
	}
	c.on(t, "cp1", `nft add table inet e2e && nft add chain inet e2e out '{ type filter hook output priority 0; }' &&
nft add rule inet e2e out tcp dport 8333 reject with tcp reset`)
	rotate().want(t, 1).says(t, "is not used yet")
	c.on(t, "cp1", `nft delete table inet e2e`)
	before := len(b.archives(t, archive.Keys))
	rotate().want(t, 0)
	if len(b.archives(t, archive.Keys)) == before {
		t.Error("the keys were not uploaded during the rotation")
	}

	// A recorder that was stopped while etcd compacted leaves a gap, and so needs a new snapshot.
	old := b.hasBackup(t)
	c.on(t, "etcd1", `systemctl stop quorate-history; `+ownEtcd+`$e put gap 1; $e put gap 2
$e compact $($e del gap -w fields | awk '/"Revision"/ { print $3 }')`)
	check().want(t, 1).says(t, "the history recorder is stopped")
	c.apply(t).want(t, 0).says(t, "start the history recorder")
	eventually(t, "there is a new snapshot", func() error {
		if b.hasBackup(t).Revision == old.Revision {
			return fmt.Errorf("the newest is %s", old.Name)
		}
		return nil
	})

	c.edit(t, func(f *spec.Cluster) { f.Spec.Keep = &spec.Keep{} })
	c.apply(t).want(t, 0).says(t, "remove the history recorder")
	c.nothingToDo(t)
	c.noBackups(t, "cp1", "etcd1")
	c.backsUpToDirectory(t, b.recipient)
	run(t, c.dir, "reset", "--yes", "-f", c.File).want(t, 0)
	c.noBackups(t, "cp1", "etcd1")
	c.on(t, "etcd1", `[ ! -e /var/lib/quorate/history ] && ls /var/lib/quorate/kept/*/var/lib/quorate/history/*.seg`)
}

// backsUpToDirectory backs up to a directory that does not exist yet, and whose name a unit file or a shell could misinterpret.
func (c *cluster) backsUpToDirectory(t *testing.T, recipient string) {
	const dir = `/mnt/it's 100% "$safe"`
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.Keep = &spec.Keep{History: &spec.History{}, Backup: &spec.Backup{Recipients: []string{recipient}, Directory: dir}}
	})
	c.apply(t).want(t, 0).says(t, "could not open the backup directory")
	c.on(t, "etcd1", `mkdir -p "$1"; systemctl start quorate-keep; ls "$1"/snapshots/*/*.json`, dir)
	c.awaitScript(t, "the recorder writes to the directory", "etcd1", `cat /run/quorate-history/report.json; ls "$1"/segments/*/*.json`, dir)

	check := func() result { return run(t, c.dir, "status", "-f", c.File) }
	now := func() result { return run(t, c.dir, "backup", "now", "-f", c.File) }
	now().want(t, 1).says(t, "lacks the keys", "cp1: could not upload to "+dir)
	c.on(t, "cp1", `mkdir -p "$1"`, dir)
	now().want(t, 1).says(t, "is not the same storage as on")
	check().want(t, 1).says(t, "is not the same storage on all hosts: cp1; etcd1")
	id := c.on(t, "etcd1", `cat "$1"/quorate-backups.id`, dir)
	c.on(t, "cp1", `echo "$2" >"$1"/quorate-backups.id`, dir, id) // as if it were shared
	now().want(t, 0).says(t, "Backed up revision", "snapshots/", "keys/")
	check().want(t, 0).says(t, "on the host's root file system")

	// Storage that is mounted late gets everything, also from the running recorder. Without it, nothing counts as a backup.
	c.on(t, "etcd1", `mount -t tmpfs tmpfs "$1"; systemctl start quorate-keep; ls "$1"/snapshots/*/*.json`, dir)
	c.awaitScript(t, "the recorder writes to the storage", "etcd1", `cat /run/quorate-history/report.json; ls "$1"/segments/*/*.json`, dir)
	c.on(t, "etcd1", `umount -l "$1"; ! systemctl start quorate-keep`, dir)
	check().want(t, 1).says(t, "nothing is mounted on "+dir)
	now().want(t, 1).says(t, "lacks a snapshot", "nothing is mounted")
}

func (c *cluster) noBackups(t *testing.T, hosts ...string) {
	t.Helper()
	for _, h := range hosts {
		c.hasNone(t, h, `find /etc/systemd /etc/quorate /run/quorate-history -name 'quorate-history*' -o -name 'backup*' 2>/dev/null
systemctl list-units -a --no-legend 'quorate-history*'; grep -rls aws_secret /etc/quorate /var/lib/quorate/kept; true`)
	}
}

// testBackupUnits checks that the timer backs up a cluster with hand-written units, without restarting any of them.
func testBackupUnits(t *testing.T, c *cluster) {
	c.foreign(t, "binary.sh")
	c.adoptInto(t)
	c.backsUpUnits(t)
}

// testBackupUnitsCAKey is testBackupUnits with the only CA's key on the operator's machine.
func testBackupUnitsCAKey(t *testing.T, c *cluster) {
	t.Setenv("DIR", c.dir+"/cfssl")
	t.Setenv("CA_KEY", "no")
	c.foreign(t, "binary.sh")
	c.useFile(t, "prod.yaml", c.runAdopt(t, "--ca-key", c.dir+"/cfssl/pki/ca-key.pem").want(t, 0).out)
	c.backsUpUnits(t)
}

// testBackupDedicatedEtcd has etcd's CA key only on the etcd host, and a file whose group is from Active Directory.
func testBackupDedicatedEtcd(t *testing.T, c *cluster) {
	t.Setenv("ETCD_HOSTS", "etcd1")
	c.only(t, "cp1", "w1")
	c.foreign(t, "kubekey.sh", "cp1", "w1")
	c.on(t, "cp1", `rm /etc/ssl/etcd/ssl/ca-key.pem; echo 'domain users:x:513:' >>/etc/group; chgrp 513 /etc/kubernetes/pki/apiserver.crt`)
	c.adopt(t)
	b := c.startBucket(t)
	c.backUpTo(t, b)
	c.plan(t).want(t, 2).says(t, "timer with a copy of etcd's CA key")
	c.apply(t).want(t, 0)
	c.nothingToDo(t)
	b.hasBackup(t)
	run(t, c.dir, b.command("restore", "prod", "--to-dir", c.dir+"/restored")...).want(t, 0)
}

func (c *cluster) backsUpUnits(t *testing.T) {
	c.settles(t) // the controller manager may still be restarting
	const pids = `pidof etcd kube-apiserver`
	b, before := c.startBucket(t), c.on(t, "cp1", pids)
	c.backUpWithHistory(t, b)
	c.apply(t).want(t, 0).says(t, "risk: safe")
	c.nothingToDo(t)
	b.awaitHistory(t, b.hasBackup(t))
	for _, k := range c.kept(t).Keep {
		if len(k.Problems) > 0 {
			t.Errorf("%s: %s", k.Host, strings.Join(k.Problems, "; "))
		}
	}
	if hosts := lists.Map(c.kept(t).Keep, func(k status.Kept) string { return string(k.Host) }); !same(hosts, []string{"cp1"}) {
		t.Errorf("%q have a timer", hosts)
	}
	if c.on(t, "cp1", pids) != before {
		t.Error("etcd or the API server was restarted")
	}
}

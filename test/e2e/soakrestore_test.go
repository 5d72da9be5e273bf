//go:build lab && soak

package e2e

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/backup/archive"
	"quorate.dev/quorate/internal/backup/history"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/lab"
	"quorate.dev/quorate/internal/ops/backup"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/testenv"
)

// promise is what the backups were reported to hold: all writes up to a revision, and all that were acknowledged before a time.
type promise struct {
	revision int64     // from backup list
	until    time.Time // from status
}

func (p promise) covers(w write) bool { return w.revision <= p.revision || w.at.Before(p.until) }

// outcome is what a restore has brought back.
type outcome struct {
	acknowledged, reported, restored int    // writes
	pod                              string // "kept", or "replaced" if it was newer than the backup
}

// listing returns what backup list says about the cluster.
func (s *soak) listing(t *testing.T) backup.ListedCluster {
	t.Helper()
	var all backup.Listing
	out := run(t, s.dir, s.bucket.command("list", "prod", "-o", "json")...).want(t, 0).out
	testenv.Check(t, json.Unmarshal([]byte(out), &all))
	current := lists.Where(all.Clusters, func(c backup.ListedCluster) bool { return c.ReplacedBy == "" })
	if len(current) != 1 {
		t.Fatalf("want the cluster under one current CA:\n%s", out)
	}
	return current[0]
}

// pinCA adds the cluster's first CA to the private key's file, as the manual advises. It stays there after a rotation.
func (s *soak) pinCA(t *testing.T) {
	path := s.bucket.dir + "/identity.txt"
	testenv.WriteFile(t, path, fmt.Sprintf("%s# ca-cert-hash: %s\n", testenv.ReadFile(t, path), s.listing(t).CA), 0o600)
}

// listed returns the highest revision that backup list calls recoverable.
func (s *soak) listed(t *testing.T) (revision int64) {
	t.Helper()
	for _, span := range s.listing(t).History {
		if span.State == history.Recoverable {
			revision = max(revision, span.LastRevision)
		}
	}
	return revision
}

// uploadedUntil returns the latest time of a snapshot or of changes that status shows as uploaded.
func (s *soak) uploadedUntil(t *testing.T) time.Time {
	times := []time.Time{{}}
	for _, host := range s.kept(t).Keep {
		times = append(times, host.Backup.Snapshot, host.History.Uploaded)
	}
	return slices.MaxFunc(times, time.Time.Compare)
}

// awaitBackups runs the timers until the backups reach a revision, and status reports no problem.
func (s *soak) awaitBackups(t *testing.T, revision int64) {
	var held int64
	eventually(t, fmt.Sprint("the backups reach revision ", revision), func() error {
		s.rounds(t, s.voters...)
		if held = s.listed(t); held < revision {
			time.Sleep(time.Second) // each attempt takes CPU time from the hosts
			return fmt.Errorf("they end at %d", held)
		}
		if r := run(t, s.dir, "status", "-f", s.File); r.code != 0 {
			return fmt.Errorf("%s\n%s%s", r, r.out, r.err)
		}
		return nil
	})
	s.reached = append(s.reached, held)
}

// restoreEarlierRevision restores, on the same hosts, what the backups held before the previous action.
func (s *soak) restoreEarlierRevision(t *testing.T) {
	p, pod, begun := promise{revision: s.reached[len(s.reached)-2]}, s.pod(t), time.Now()
	run(t, s.dir, s.bucket.command("restore", "prod", "--at", fmt.Sprint(p.revision), "--yes", "-f", s.File)...).want(t, 0)
	restored := s.checkRestore(t, p, pod, begun)
	if later := lists.Where(restored, func(w write) bool { return !p.covers(w) }); len(later) > 0 {
		t.Fatalf("%d writes after revision %d are still there: %s", len(later), p.revision, abridged(later))
	}
}

func (s *soak) restoreOntoNewNode(t *testing.T) {
	s.restoreAfterLoss(t, false)
	s.superseded = true
}

// restoreAfterLoss powers off all control plane nodes, and restores the cluster onto one host from the location alone.
func (s *soak) restoreAfterLoss(t *testing.T, reinstall bool) {
	pod, version := s.pod(t), s.load(t).Spec.Kubernetes.Version
	p, keys := promise{until: s.uploadedUntil(t)}, s.keysInUse(t)
	for _, h := range slices.Concat(s.voters, s.returned) {
		s.power(t, h, false)
	}
	s.writer.use(nil)
	lostAt := time.Now()
	s.lost, s.returned = append(s.lost, s.voters...), nil
	s.locationReturns(t)
	p.revision = s.listed(t)
	flags := s.chooseEtcdCluster(t)
	run(t, s.dir, s.bucket.command("verify", "prod", flags...)...).want(t, 0)

	s.fileFromBackup(t, s.bucket, flags...)
	if got := s.load(t).Spec.Kubernetes.Version; got != version {
		t.Fatalf("the backup's cluster file has Kubernetes %s, and the cluster ran %s", got, version)
	}
	host := s.voters[0]
	if reinstall {
		original, _ := s.all.Host(host) // a reinstalled host has the address that the lab gave it
		s.Hosts[slices.IndexFunc(s.Hosts, func(h lab.Host) bool { return h.Name == host })].Address = netip.MustParseAddr(original.Address)
		s.reinstall(t, host)
	} else {
		host = s.take(1)[0]
	}
	s.edit(t, func(f *spec.Cluster) {
		f.Spec.Hosts = append(lists.Where(f.Spec.Hosts, func(h spec.Host) bool { return h.Name == s.worker() }),
			spec.Host{Name: host, Address: s.address(t, host), Roles: []string{spec.RoleControlPlane}})
	})
	s.voters = []string{host}
	t.Log(run(t, s.dir, s.bucket.command("restore", "prod", append(flags, "--yes", "-f", s.File)...)...).want(t, 0).out)
	if s.adopted {
		s.networked(t, host, s.worker())
	}
	if restored := s.keysInUse(t); restored != keys {
		t.Fatalf("the cluster had the keys\n%s\nand was restored with\n%s", keys, restored)
	}
	s.checkRestore(t, p, pod, lostAt)
}

// keysInUse returns digests of the CAs, the service account key and the first encryption key. Old keys would serve a snapshot from before
// a rotation just as well.
func (s *soak) keysInUse(t *testing.T) string {
	at := layout.Systemd().PKI
	return s.on(t, s.voters[0], `sha256sum "$1" "$2" "$3"; grep -s -m 1 'secret:' "$4" | sha256sum`, at.CA.Cert, at.EtcdCA.Cert, at.SAPub,
		at.Encryption)
}

// chooseEtcdCluster returns the flag that selects the restored etcd cluster, if the one that it superseded has come back and quorate
// therefore asks for a choice.
func (s *soak) chooseEtcdCluster(t *testing.T) []string {
	if !s.superseded || !strings.Contains(strings.Join(s.listing(t).Warnings, "\n"), "several etcd clusters") {
		return nil
	}
	newest := slices.MaxFunc(s.bucket.archives(t, archive.Snapshot), func(a, b archive.Manifest) int { return cmp.Compare(a.Revision, b.Revision) })
	return []string{"--etcd-cluster-id", fmt.Sprintf("%x", newest.EtcdClusterID)}
}

// checkRestore fails the test unless the promised writes are back, and the pod still runs if the backup had it. It returns the writes from
// before the restore began that are back, and forgets those that are not.
func (s *soak) checkRestore(t *testing.T, p promise, before soakPod, begun time.Time) []write {
	s.connect(t)
	s.writer.use(s.servers(t))
	present, missing := s.writer.compare(t)
	if lost := lists.Where(missing, p.covers); len(lost) > 0 {
		t.Fatalf("the backups were reported to reach revision %d and %s, but %d writes are not back: %s", p.revision, p.until, len(lost),
			abridged(lost))
	}
	// A recovery raises the revision far above any that the old cluster had.
	if lost := lists.Where(missing, func(w write) bool { return w.at.After(begun) && w.revision > p.revision+1e8 }); len(lost) > 0 {
		t.Fatalf("the restored cluster has lost %d writes that it acknowledged: %s", len(lost), abridged(lost))
	}
	restored := lists.Where(present, func(w write) bool { return w.at.Before(begun) })
	reported := lists.Where(restored, p.covers)
	if !slices.ContainsFunc(reported, func(w write) bool { return w.resource == "secrets" }) {
		t.Fatal("the backups were reported to hold no Secret, so the restore proves nothing")
	}
	s.writer.forget(missing)
	s.last = outcome{len(restored) + len(missing), len(reported), len(restored), "kept"}

	s.podWorks(t)
	if after := s.pod(t); after.container != before.container && before.revision <= p.revision {
		t.Fatalf("the pod was in the backup, but its container %s was replaced by %s", before.container, after.container)
	} else if after.container != before.container {
		s.last.pod = "replaced"
	}
	return restored
}

package agent_test

import (
	"os"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"quorate.dev/quorate/internal/util/testenv"
)

// BenchmarkBackupsOfABusyEtcd has the timer back up an etcd that takes 500 writes a second, without history, and restores each backup.
func BenchmarkBackupsOfABusyEtcd(b *testing.B) {
	withoutSystemd(b)
	c, dir := newCluster(b, 1), b.TempDir()+"/out"
	start, failures := time.Now(), 0
	c.etcd.writeConstantly(500, 500)
	for b.Loop() {
		revision := c.etcd.revisionAt(time.Now())
		r := c.run(c.nodes[0], every)
		if _, err := c.restore(dir, revision); err != nil || len(r.BackupFailures()) > 0 || !r.Backup.Snapshot.Equal(r.At) {
			failures++
			b.Errorf("%v; the timer reports %+v", err, r)
		}
		// As the API server and a lifecycle rule would. Without its archives, no backup can stand in for a later one either.
		_, _ = c.etcd.client.Etcd.Compact(b.Context(), revision, clientv3.WithCompactPhysical()) // it fails if nothing was written
		testenv.Check(b, os.RemoveAll(dir), os.RemoveAll(c.storage+"/keys"), os.RemoveAll(c.storage+"/snapshots"))
	}
	b.ReportMetric(float64(failures), "failures")
	b.ReportMetric(float64(len(c.etcd.acknowledged()))/time.Since(start).Seconds(), "writes/s")
}

package rehearse_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"quorate.dev/quorate/internal/artifact/artifacttest"
	"quorate.dev/quorate/internal/backup/archive"
	"quorate.dev/quorate/internal/backup/archive/archivetest"
	"quorate.dev/quorate/internal/backup/files"
	"quorate.dev/quorate/internal/backup/history"
	"quorate.dev/quorate/internal/backup/store"
	"quorate.dev/quorate/internal/cli"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/ops/drill/rehearse"
	"quorate.dev/quorate/internal/ops/scratch"
	"quorate.dev/quorate/internal/ops/scratch/scratchtest"
	"quorate.dev/quorate/internal/util/testenv"
)

// backUp writes the backup of a cluster that no longer exists. Its snapshot has no Secret. Two were created afterwards, one before
// the returned time and one after it.
func backUp(t *testing.T, to store.Store) (identity []byte, between time.Time) {
	hosts := archivetest.New(t, "prod", to)
	b := files.Collect(hosts.Keys, layout.Systemd())
	file, _, err := spec.Parse("cluster.yaml", []byte(strings.Replace(clusterFile, "v1.36.3", artifacttest.Versions(t).Kubernetes, 1)))
	b.ClusterFile = testenv.Must(spec.Marshal(spec.Redacted(testenv.Must(file, err))))
	hosts.Write(t, archive.Manifest{Kind: archive.Keys, Time: time.Now()}, testenv.Must(b.Tar(time.Now())))

	cluster := scratchtest.Serve(t, "", hosts.Keys.Encryption, scratch.Options{})
	defer cluster.Close()
	client := cluster.Etcd(t)
	var uploaded atomic.Int64
	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	done := make(chan error)
	go func() {
		done <- history.Record(ctx, history.Recorder{Dir: t.TempDir(), Every: 50 * time.Millisecond, Reserve: 1,
			Connect: func(context.Context, ...grpc.DialOption) (*etcd.Client, error) {
				return &etcd.Client{Etcd: cluster.Etcd(t)}, nil
			},
			Upload: func(_ context.Context, s history.Segment) error {
				uploaded.Store(hosts.WriteSegment(t, s).Revision)
				return nil
			}})
	}()
	defer func() { stop(); <-done }()
	flush := func() *clientv3.PutResponse {
		for first := testenv.Must(client.Put(ctx, "/tick", "")); ; time.Sleep(50 * time.Millisecond) {
			if testenv.Must(client.Put(ctx, "/tick", "")); uploaded.Load() >= first.Header.Revision {
				return first
			}
		}
	}
	cluster.Create(t, "/api/v1/namespaces", `{"metadata":{"name":"shop"}}`)
	id, snapshot := flush().Header.ClusterId, cluster.Snapshot(t)
	hosts.Write(t, archive.Manifest{Kind: archive.Snapshot, EtcdClusterID: id,
		Revision: testenv.Must(etcd.CheckSnapshotFile(snapshot)).Revision,
		Time:     time.Now()}, testenv.Must(os.ReadFile(snapshot)))
	for i := range 2 {
		between = time.Now()
		time.Sleep(10 * time.Millisecond) // times are recorded to the millisecond
		cluster.Create(t, "/api/v1/namespaces/shop/secrets", fmt.Sprintf(`{"metadata":{"name":"s%d"},"stringData":{"password":"x"}}`, i))
		flush()
	}
	return hosts.Identity, between
}

// The command needs only the location and the private key.
func TestFromABackup(t *testing.T) {
	location, temp := t.TempDir(), t.TempDir()
	identity, between := backUp(t, store.Dir(location))
	t.Chdir(t.TempDir())
	t.Setenv("TMPDIR", temp)
	testenv.Must(0, os.WriteFile("backup.key", identity, 0o600))
	for at, secrets := range map[string]int{"latest": 2, between.Format(time.RFC3339Nano): 1} {
		var out, log bytes.Buffer
		var r rehearse.Result
		code := cli.Main([]string{"drill", "restore", "--from", location, "-i", "backup.key", "--at", at, "-o", "json"}, nil, &out, &log)
		if err := json.Unmarshal(out.Bytes(), &r); code != 0 || err != nil || r.Secrets != secrets || r.Compared {
			t.Errorf("at %s: exit code %d, want %d Secrets:\n%s%s", at, code, secrets, &log, &out)
		}
		t.Log(log.String(), r.Text())
	}
	if left := testenv.Must(os.ReadDir(temp)); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
}

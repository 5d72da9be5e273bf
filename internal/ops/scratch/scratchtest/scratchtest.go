// Package scratchtest gives tests a real API server, and snapshots of what they store in it.
package scratchtest

import (
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/protobuf/proto"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/artifact/artifacttest"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/ops/scratch"
	"quorate.dev/quorate/internal/util/testenv"
)

// Cluster is an API server with its etcd.
type Cluster struct {
	API *kubeapi.Client
	*scratch.Server
}

// Binaries returns scratch.Binaries from the artifact store.
func Binaries(t testing.TB) (all []artifact.File) {
	for _, name := range scratch.Binaries {
		f := artifact.File{Name: name}
		f.Path = artifacttest.Binary(t, artifacttest.Versions(t), name)
		all = append(all, f)
	}
	return all
}

// Serve serves a snapshot until the test ends; with "", an empty cluster.
func Serve(t testing.TB, snapshot string, encryption []byte, o scratch.Options) Cluster {
	t.Helper()
	testenv.Slow(t, "starts an API server")
	if snapshot == "" {
		snapshot = Empty(t)
	}
	s, err := scratch.New()
	testenv.Check(t, err)
	t.Cleanup(s.Close)
	api, err := s.Serve(t.Context(), Binaries(t), snapshot, encryption, o)
	testenv.Check(t, err)
	return Cluster{api, s}
}

// Empty returns a snapshot without keys, in a new directory.
func Empty(t testing.TB) string { return With(t) }

// With returns a snapshot with the given keys and values, in a new directory. Each is a revision, starting at 2.
func With(t testing.TB, entries ...[2]string) string {
	file := filepath.Join(t.TempDir(), "empty.db")
	db, err := bbolt.Open(file, 0o600, &bbolt.Options{NoSync: true})
	testenv.Check(t, err)
	for _, name := range []string{etcd.KeyBucket, "meta", "members", "members_removed", "cluster"} {
		testenv.Check(t, db.Update(func(tx *bbolt.Tx) error { _, err := tx.CreateBucket([]byte(name)); return err }))
	}
	for i, entry := range entries {
		kv := mvccpb.KeyValue{Key: []byte(entry[0]), Value: []byte(entry[1]), CreateRevision: int64(i + 2), ModRevision: int64(i + 2), Version: 1}
		testenv.Check(t, db.Update(func(tx *bbolt.Tx) error {
			return tx.Bucket([]byte(etcd.KeyBucket)).Put(etcd.RevisionKey(kv.ModRevision, 0), testenv.Must(proto.Marshal(&kv)))
		}))
	}
	testenv.Check(t, db.Close())
	testenv.Check(t, etcd.AppendChecksum(file))
	return file
}

// Create creates an object, given as JSON, in a collection such as /api/v1/namespaces.
func (c Cluster) Create(t testing.TB, collection, object string) {
	t.Helper()
	testenv.Check(t, c.API.Rest.Post().AbsPath(collection).SetHeader("Content-Type",
		"application/json").Body([]byte(object)).Do(t.Context()).Error())
}

// Etcd returns a client of the cluster's etcd.
func (c Cluster) Etcd(t testing.TB) *clientv3.Client {
	t.Helper()
	client, err := c.Server.Etcd()
	testenv.Check(t, err)
	t.Cleanup(func() { client.Close() })
	return client
}

// Snapshot saves a snapshot in a new directory.
func (c Cluster) Snapshot(t testing.TB) string {
	t.Helper()
	stream, err := c.Etcd(t).SnapshotWithVersion(t.Context())
	testenv.Check(t, err)
	defer stream.Snapshot.Close()
	file := filepath.Join(t.TempDir(), "snapshot.db")
	testenv.Check(t, etcd.WriteNew(file, func(f *os.File) error { _, err := f.ReadFrom(stream.Snapshot); return err }))
	return file
}

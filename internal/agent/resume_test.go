package agent_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"quorate.dev/quorate/internal/agent"
	"quorate.dev/quorate/internal/client/s3/s3test"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/util/testenv"
)

const partSize = 8 << 20 // of an archive

// A run ends after two parts of a snapshot. The next one sends only the rest, and the backup restores.
func TestNextRunContinuesAnUpload(t *testing.T) {
	withoutSystemd(t)
	c := newCluster(t, 1)
	n := c.nodes[0]
	value := make([]byte, 1<<20)
	for i := range 3*partSize/len(value) - 2 {
		testenv.Must(rand.Read(value))
		testenv.Must(c.etcd.client.Etcd.Put(t.Context(), fmt.Sprint("/large/", i), string(value)))
	}

	firstRun, stop := context.WithCancel(t.Context())
	defer stop()
	var sent atomic.Int64
	b := s3test.Start(t)
	proxy := countingProxy(t, b.Address, func(size int) {
		if sent.Add(int64(size)) > 2*partSize+1<<20 {
			stop()
		}
	})
	c.keep.Backup.Directory = ""
	c.keep.Backup.S3 = &spec.S3{URL: strings.Replace(b.URL, b.Address, proxy, 1) + "/prod", CAFile: b.CAFile,
		CredentialsFile: testenv.WriteFile(t, t.TempDir()+"/write.key", s3test.WriteOnly.Text(), 0o600)}
	c.apply()

	if r, _ := agent.Run(firstRun, n.at, c.now, c.say(n)); firstRun.Err() == nil || !r.Backup.Snapshot.IsZero() {
		t.Fatalf("the first run was not cut short: %+v", r)
	}
	before := sent.Load()
	r := c.run(n, time.Minute)

	rest := testenv.Must(os.Stat(r.Snapshot.Path)).Size() - 2*partSize
	if again := sent.Load() - before; again > rest+1<<20 || len(r.BackupFailures()) > 0 {
		t.Errorf("the second run has sent %d MiB, and %d were left: %v", again>>20, rest>>20, r.BackupFailures())
	}
	c.storage = b.URL + "/prod"
	_, err := c.restore(t.TempDir(), c.etcd.revisionAt(time.Now()), "--s3-ca", b.CAFile,
		"--s3-credentials", testenv.WriteFile(t, t.TempDir()+"/read.key", s3test.ReadOnly.Text(), 0o600))
	testenv.Check(t, err)
}

type writeCounter func(size int)

func (count writeCounter) Write(p []byte) (int, error) {
	count(len(p))
	return len(p), nil
}

// countingProxy returns the address of a TCP proxy that reports what its clients send.
func countingProxy(t *testing.T, to string, count writeCounter) string {
	return testenv.Serve(t, "tcp", "127.0.0.1:0", func(client net.Conn) {
		server, err := net.Dial("tcp", to)
		if err != nil {
			return
		}
		defer server.Close()

		go func() { _, _ = io.Copy(client, server) }()
		_, _ = io.Copy(server, io.TeeReader(client, count))
	}).String()
}

package agent_test

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"os/exec"
	"slices"
	"sync"
	"testing"
	"time"

	"golang.org/x/crypto/nacl/secretbox"
	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/artifact/artifacttest"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/localfile"
	"quorate.dev/quorate/internal/util/testenv"
	"quorate.dev/quorate/internal/util/wait"
)

// member is a real etcd, which is written to as an API server would.
type member struct {
	t       testing.TB
	address string
	pem     string // its certificate and key, which it reads for each connection
	id      uint64 // of its cluster
	cmd     *exec.Cmd
	client  *etcd.Client

	encrypting sync.RWMutex // held for reading during a write
	keyName    string
	key        [32]byte

	mu     sync.Mutex
	writes []write // those that were acknowledged
}

type write struct {
	key      string
	revision int64
	at       time.Time
}

// startMember starts etcd, from a snapshot if one is given. It then has a new cluster ID and higher revisions, as after any recovery.
func startMember(t testing.TB, keys pki.Shared, snapshot string, bump int64) *member {
	dir, versions := t.TempDir(), artifacttest.Versions(t)
	m := &member{t: t, address: testenv.FreeAddress(t).String(), pem: dir + "/server.pem"}
	m.useKeys(keys)
	flags := []string{"--data-dir=" + dir + "/data", "--initial-advertise-peer-urls=unix://peer:0", "--initial-cluster=default=unix://peer:0",
		"--initial-cluster-token=" + rand.Text()}
	if snapshot != "" {
		testenv.Run(t, exec.Command(artifacttest.Binary(t, versions, "etcdutl"), append([]string{"snapshot", "restore", snapshot,
			fmt.Sprint("--bump-revision=", bump), "--mark-compacted"}, flags...)...))
	}
	m.cmd = exec.Command(artifacttest.Binary(t, versions, "etcd"), append(flags, "--unsafe-no-fsync", "--heartbeat-interval=10",
		"--election-timeout=100", "--listen-peer-urls=unix://peer:0", "--listen-client-urls=https://"+m.address,
		"--advertise-client-urls=https://"+m.address, "--cert-file="+m.pem, "--key-file="+m.pem, "--log-level=error")...)
	m.cmd.Dir = dir
	testenv.Start(t, m.cmd)
	testenv.AwaitListener(t, m.address)
	m.client = testenv.Must(etcd.Connect(t.Context(), host.Local("test"), testenv.Must(pki.EtcdTLS(keys, time.Now())), m.address))
	t.Cleanup(func() { m.client.Close() })
	testenv.Check(t, wait.Until(t.Context(), time.Minute, m.client.Health))
	m.id = testenv.Must(m.client.Status(t.Context())).ClusterID
	return m
}

// useKeys issues the member's certificate, and encrypts further Secrets with the first key of the encryption configuration.
func (m *member) useKeys(keys pki.Shared) {
	testenv.Check(m.t, localfile.Replace(m.pem, slices.Concat(issue(m.t, keys, pki.EtcdServer)), 0o600))
	var config struct {
		Resources []struct {
			Providers []struct {
				Secretbox struct {
					Keys []struct{ Name, Secret string }
				}
			}
		}
	}
	testenv.Check(m.t, yaml.Unmarshal(keys.Encryption, &config))
	first := config.Resources[0].Providers[0].Secretbox.Keys[0]
	m.encrypting.Lock()
	defer m.encrypting.Unlock()
	m.keyName, m.key = first.Name, [32]byte(testenv.Must(base64.StdEncoding.DecodeString(first.Secret)))
}

// putSecret writes a value in the format of the API server's secretbox provider.
func (m *member) putSecret(ctx context.Context, key string) error {
	m.encrypting.RLock()
	defer m.encrypting.RUnlock()
	var nonce [24]byte
	rand.Read(nonce[:])
	value := secretbox.Seal(nonce[:], []byte("k8s\x00"+key), &nonce, &m.key)
	got, err := m.client.Etcd.Put(ctx, key, "k8s:enc:secretbox:v1:"+m.keyName+":"+string(value))
	if err == nil {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.writes = append(m.writes, write{key, got.Header.Revision, time.Now()})
	}
	return err
}

const secrets = "/registry/secrets/default/"

// writeConstantly writes Secrets at a rate per second, and catches up when it was delayed. Their names repeat after so many.
func (m *member) writeConstantly(rate, names int) (stop func()) {
	ctx, cancel := context.WithCancel(m.t.Context())
	due, prefix := make(chan int), secrets+rand.Text()[:6]
	var all sync.WaitGroup
	all.Go(func() {
		defer close(due)
		for n, start := 0, time.Now(); ctx.Err() == nil; n++ {
			time.Sleep(time.Until(start.Add(time.Duration(n) * time.Second / time.Duration(rate))))
			due <- n
		}
	})
	for range 16 {
		all.Go(func() {
			for n := range due {
				_ = m.putSecret(ctx, fmt.Sprint(prefix, n%names)) // it then does not count as acknowledged
			}
		})
	}
	stop = func() { cancel(); all.Wait() }
	m.t.Cleanup(stop)
	return stop
}

func (m *member) acknowledged() []write {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clip(m.writes)
}

// revisionAt returns the highest revision that had been acknowledged before a time.
func (m *member) revisionAt(t time.Time) (revision int64) {
	for _, w := range m.acknowledged() {
		if w.at.Before(t) {
			revision = max(revision, w.revision)
		}
	}
	return revision
}

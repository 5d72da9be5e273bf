//go:build lab

package e2e

import (
	"fmt"
	"net"
	"strings"
	"testing"

	"filippo.io/age"

	"quorate.dev/quorate/internal/backup/archive"
	"quorate.dev/quorate/internal/client/s3"
	"quorate.dev/quorate/internal/client/s3/s3test"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/testenv"
)

// bucket is a real S3 server behind the lab's gateway, with a private CA. Hosts get a key that can only write.
type bucket struct {
	server    *s3test.Bucket
	proxy     *proxy
	url       string
	dir       string // holds what an operator keeps outside the cluster: ca.crt, read.key and identity.txt
	recipient string
}

func (c *cluster) startBucket(t *testing.T) *bucket { return c.startBucketOn(t, s3test.SeaweedFS) }

func (c *cluster) startBucketOn(t *testing.T, server s3test.Server) *bucket {
	ip := c.Gateway().String()
	address := net.JoinHostPort(ip, "8333")
	b := &bucket{server: server.Start(t, ip), url: "https://" + address + "/backups", dir: t.TempDir()}
	b.proxy = startProxy(t, address, b.server.Address)
	testenv.WriteFile(t, b.dir+"/ca.crt", testenv.ReadFile(t, b.server.CAFile), 0o600)
	testenv.WriteFile(t, b.dir+"/read.key", s3test.ReadOnly.Text(), 0o600)
	b.recipient = newIdentity(t, b.dir+"/identity.txt")
	return b
}

// newIdentity writes a private key, and returns the public one.
func newIdentity(t *testing.T, path string) string {
	identity, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	testenv.WriteFile(t, path, identity.String()+"\n", 0o600)
	return identity.Recipient().String()
}

// archives lists the complete archives of a kind below the prefix prod, oldest first.
func (b *bucket) archives(t *testing.T, kind archive.Kind) (all []archive.Manifest) {
	t.Helper()
	objects, err := b.server.Client(t, s3test.ReadOnly, "prod").List(t.Context(), kind.Prefix())
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range lists.Set(lists.Map(objects, func(o s3.Object) string { return o.Name })) {
		name, isManifest := strings.CutSuffix(name, archive.ManifestSuffix)
		if m, ok := archive.ParseName(name); ok && isManifest {
			all = append(all, m)
		}
	}
	return all
}

// backUpTo turns on backups in the cluster file. History stays off, because recorded changes can hide a snapshot that is unusable alone.
func (c *cluster) backUpTo(t *testing.T, b *bucket) {
	keys := c.giveHostsKey(t, s3test.WriteOnly)
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.Keep = &spec.Keep{Backup: &spec.Backup{Recipients: []string{b.recipient},
			S3: &spec.S3{URL: b.url + "/prod", CredentialsFile: keys, Profile: "hosts", CAFile: b.dir + "/ca.crt"}}}
	})
}

// backUpWithHistory turns on backups and history in the cluster file.
func (c *cluster) backUpWithHistory(t *testing.T, b *bucket) {
	c.backUpTo(t, b)
	c.edit(t, func(f *spec.Cluster) { f.Spec.Keep.History = &spec.History{} })
}

// giveHostsKey writes the credentials file that backUpTo names, with this key in the hosts' profile, and returns its path.
func (c *cluster) giveHostsKey(t *testing.T, key s3.Credentials) string {
	other := s3.Credentials{ID: "other", Secret: "other"}
	return testenv.WriteFile(t, c.dir+"/aws-credentials", fmt.Sprintf("[default]\n%s[hosts]\n%s", other.Text(), key.Text()), 0o600)
}

// hasBackup fails the test unless the bucket has keys and a snapshot now. It returns the newest snapshot.
func (b *bucket) hasBackup(t *testing.T) archive.Manifest {
	t.Helper()
	keys, snapshots := b.archives(t, archive.Keys), b.archives(t, archive.Snapshot)
	if len(keys) == 0 || len(snapshots) == 0 {
		t.Fatalf("the bucket has %d archives of the keys and %d snapshots", len(keys), len(snapshots))
	}
	return snapshots[len(snapshots)-1]
}

// awaitHistory waits until the bucket has changes that follow a snapshot, without a gap.
func (b *bucket) awaitHistory(t *testing.T, base archive.Manifest) {
	t.Helper()
	eventually(t, "the bucket has the changes since "+base.Name, func() error {
		segments := b.archives(t, archive.Segment)
		if _, ok := lists.Find(segments, func(s archive.Manifest) bool {
			return s.EtcdClusterID == base.EtcdClusterID && s.FirstRevision <= base.Revision+1 && s.Revision > base.Revision
		}); !ok {
			return fmt.Errorf("it has %q", lists.Map(segments, func(s archive.Manifest) string { return s.Name }))
		}
		return nil
	})
}

//go:build lab

package e2e

import (
	"errors"
	"fmt"
	"os"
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

// bucket is a real S3 server on the lab's gateway, with a private CA. Hosts get a key that can only write.
type bucket struct {
	url       string
	dir       string // holds what an operator keeps outside the cluster: ca.crt, read.key and identity.txt
	recipient string
}

const bucketUsers = `{"identities": [
{"name": "hosts", "credentials": [{"accessKey": "hosts", "secretKey": "write/+"}], "actions": ["Write:backups"]},
{"name": "operator", "credentials": [{"accessKey": "operator", "secretKey": "read/+"}], "actions": ["Read:backups", "List:backups"]}]}`

func (c *cluster) startBucket(t *testing.T) *bucket { return serveBucket(t, c.bridge(t)) }

// serveBucket starts the server. It needs weed, from conda-forge's seaweedfs package.
func serveBucket(t *testing.T, ip string) *bucket {
	data := t.TempDir()
	b := &bucket{url: "https://" + ip + ":8333/backups", dir: t.TempDir()}
	sh(t, data, `openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=s3 -addext "subjectAltName=IP:$0" \
-keyout tls.key -out tls.crt 2>&1; cp tls.crt "$1/ca.crt"`, ip, b.dir)
	beside(t, append(s3test.Command(t, data, ip), "-s3.config="+testenv.WriteFile(t, data+"/s3.json", bucketUsers, 0o600),
		"-s3.cert.file="+data+"/tls.crt", "-s3.key.file="+data+"/tls.key")...)
	testenv.WriteFile(t, b.dir+"/read.key", "aws_access_key_id=operator\naws_secret_access_key=read/+\n", 0o600)
	b.recipient = newIdentity(t, b.dir+"/identity.txt")
	eventually(t, "the bucket accepts objects", func() error {
		if _, err := output(t.Context(), "curl", "-sS", "--noproxy", "*", "-X", "POST", "http://"+ip+":8888/buckets/backups/"); err != nil {
			return err
		}
		return b.as(t, "hosts", "probe").Put(t.Context(), "probe", []byte("x"))
	})
	if _, err := b.as(t, "hosts", "probe").Get(t.Context(), "probe", 1); err == nil {
		t.Fatal("the hosts' key can read")
	}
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

// as returns a client for the objects below a prefix.
func (b *bucket) as(t *testing.T, user, prefix string) *s3.Client {
	t.Helper()
	key := s3.Credentials{ID: user, Secret: map[string]string{"hosts": "write/+", "operator": "read/+"}[user]}
	ca, errCA := os.ReadFile(b.dir + "/ca.crt")
	client, err := s3.New(s3.Config{URL: b.url + "/" + prefix, CA: ca, Credentials: key.Static()})
	if err := errors.Join(err, errCA); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

// archives lists the complete archives of a kind below the prefix prod, oldest first.
func (b *bucket) archives(t *testing.T, kind archive.Kind) (all []archive.Manifest) {
	t.Helper()
	objects, err := b.as(t, "operator", "prod").List(t.Context(), kind.Prefix())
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

// backUpTo turns on backups and history in the cluster file. The hosts get the profile that has this secret key.
func (c *cluster) backUpTo(t *testing.T, b *bucket, secret string) {
	keys := testenv.WriteFile(t, c.dir+"/aws-credentials", fmt.Sprintf("[default]\naws_access_key_id=other\naws_secret_access_key=other\n"+
		"[hosts]\naws_access_key_id=hosts\naws_secret_access_key=%s\n", secret), 0o600)
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.Keep = &spec.Keep{History: &spec.History{}, Backup: &spec.Backup{Recipients: []string{b.recipient},
			S3: &spec.S3{URL: b.url + "/prod", CredentialsFile: keys, Profile: "hosts", CAFile: b.dir + "/ca.crt"}}}
	})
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

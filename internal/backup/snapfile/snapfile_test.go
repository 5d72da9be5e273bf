package snapfile_test

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"quorate.dev/quorate/internal/backup/snapfile"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/util/testenv"
)

const revision = 60

// fixture changes to a directory with the snapshot s.db and the data directory etcd. It fails the test if a temporary file is left.
func fixture(t *testing.T) (snapshot []byte) {
	temp := t.TempDir()
	t.Chdir(t.TempDir())
	t.Setenv("TMPDIR", temp)
	t.Cleanup(func() {
		if left := testenv.Must(os.ReadDir(temp)); len(left) > 0 {
			t.Errorf("left behind: %v", left)
		}
	})
	sh(t, "mkdir -p etcd/member/snap etcd/member/wal; echo log >etcd/member/wal/0.wal")
	db := testenv.Must(bbolt.Open("etcd/member/snap/db", 0o600, &bbolt.Options{NoSync: true}))
	defer db.Close()
	testenv.Must(0, db.Update(func(tx *bbolt.Tx) error {
		keys := testenv.Must(tx.CreateBucket([]byte(etcd.KeyBucket)))
		for r := range int64(revision) {
			kv := mvccpb.KeyValue{Key: fmt.Append(nil, "/k/", r), Value: fmt.Appendf(nil, "%0200x", sha256.Sum256([]byte{byte(r)})),
				ModRevision: r + 1}
			testenv.Must(0, keys.Put(etcd.RevisionKey(r+1, 0), testenv.Must(proto.Marshal(&kv))))
		}
		testenv.Must(tx.CreateBucket([]byte("meta")))
		return nil
	}))
	testenv.Must(0, db.View(func(tx *bbolt.Tx) error { return tx.CopyFile("s.db", 0o600) }))
	testenv.Must(0, etcd.AppendChecksum("s.db"))
	return testenv.Must(os.ReadFile("s.db"))
}

func sh(t *testing.T, script string) {
	t.Helper()
	testenv.Run(t, exec.Command("sh", "-ec", script))
}

// packings write the file x with the tools that people use.
var packings = []struct {
	tool, script, packed string
	copied               bool
}{
	{"cp", "cp s.db x", "", false},
	{"gzip", "gzip <s.db >x", "gzip", false},
	{"gzip", "{ head -c 9000 s.db | gzip; tail -c +9001 s.db | gzip; } >x", "gzip", false},
	{"gzip", "{ gzip <s.db; head -c 512 /dev/zero; } >x", "gzip", false},
	{"zstd", "zstd <s.db >x", "zstd", false},
	{"bzip2", "bzip2 <s.db >x", "bzip2", false},
	{"xz", "xz <s.db >x", "xz", false},
	{"xz", "xz --lzma2=preset=0,dict=192MiB <s.db >x", "xz", false},
	{"zip", "zip -q - s.db etcd/member/wal/0.wal | cat >x", "zip", false},
	{"tar", "tar cf x etcd/member/wal s.db", "tar", false},
	{"tar", "tar czf x s.db", "gzip, tar", false},
	{"zip", "gzip <s.db >a.gz; zip -q a.zip a.gz; tar c a.zip | zstd >x", "zstd, tar, zip, gzip", false},
	{"cp", "cp etcd/member/snap/db x", "", true},
	{"gzip", "gzip <etcd/member/snap/db >x", "gzip", true},
	{"tar", "cp s.db etcd/member/snap/00000000000003e8.snap.db; tar czSf x etcd", "gzip, tar", true},
	{"cp", "cp -r etcd x", "", true},
	{"cp", "cp -r etcd/member x", "", true},
}

func TestEveryPackingGivesTheSameSnapshot(t *testing.T) {
	for _, p := range packings {
		t.Run(p.script, func(t *testing.T) {
			testenv.Binary(t, p.tool)
			snapshot := fixture(t)
			sh(t, p.script+"; tar c x >before")
			var first []byte
			for _, f := range []*snapfile.File{testenv.Must(snapfile.Open(t.Context(), "x")),
				testenv.Must(snapfile.Fetch(t.Context(), hosttest.Local("cp2"), testenv.Must(filepath.Abs("x"))))} {
				defer f.Close()
				if f.Problem != "" || f.Revision != revision || f.Packed != p.packed || f.Copied != p.copied || f.WithKeys {
					t.Fatalf("%+v", f.Snapshot)
				}
				got := testenv.Must(os.ReadFile(f.Plain))
				if s := testenv.Must(etcd.CheckSnapshotFile(f.Plain)); s.Problem != "" || !p.copied && !bytes.Equal(got, snapshot) ||
					first != nil && !bytes.Equal(got, first) {
					t.Errorf("%s gives other bytes: %s", f.Name(), s)
				}
				first = got
			}
			sh(t, "tar c x | cmp - before")
		})
	}
}

// A truncated or modified file is called damaged, unless the snapshot in it is untouched.
func TestDamage(t *testing.T) {
	tries := 12
	if testenv.Long {
		tries = 1000
	}
	for _, p := range packings {
		t.Run(p.script, func(t *testing.T) {
			testenv.Binary(t, p.tool)
			fixture(t)
			sh(t, p.script)
			whole, err := os.ReadFile("x")
			if err != nil {
				return // a directory
			}
			f := testenv.Must(snapfile.Open(t.Context(), "x"))
			want, noticed := testenv.Must(os.ReadFile(f.Plain)), 0
			f.Close()
			for i := range 2 * tries {
				at, bad := i/2*len(whole)/tries+i%7, bytes.Clone(whole)
				if at = min(at, len(whole)-1); i%2 == 0 {
					bad = bad[:at]
				} else {
					bad[at] ^= 1 << (i / 2 % 8)
				}
				testenv.Must(0, os.WriteFile("x", bad, 0o600))
				f, err := snapfile.Open(t.Context(), "x")
				unchecked := p.copied && p.packed == "" && i%2 == 1 // nothing can tell a flipped bit in a bare database's value
				switch {
				case errors.As(err, new(etcd.RefusedError)) && i%2 == 1: // the bit selects a method or size
				case err != nil:
					t.Errorf("try %d at %d: %v", i, at, err)
				case f.Problem != "":
					noticed++
				case !unchecked && !bytes.Equal(testenv.Must(os.ReadFile(f.Plain)), want):
					t.Errorf("try %d at %d: accepted with other contents", i, at)
				}
				f.Close()
			}
			if noticed < tries/2 {
				t.Errorf("only %d were called damaged", noticed)
			}
		})
	}
}

func TestRefusals(t *testing.T) {
	fixture(t)
	open := func(want string) {
		t.Helper()
		_, here := snapfile.Open(t.Context(), "x")
		_, there := snapfile.Check(t.Context(), hosttest.Local("cp2"), layout.Systemd(), testenv.Must(filepath.Abs("x")))
		for _, err := range []error{here, there} {
			if refused, is := errors.AsType[etcd.RefusedError](err); !is || !strings.Contains(refused.Why+"; "+refused.Next, want) {
				t.Errorf("%v, want %q", err, want)
			}
		}
	}
	sh(t, "tar czf x s.db etcd")
	open("2 databases: s.db, etcd/member/snap/db")
	sh(t, "echo age-encryption.org/v1 >x")
	open("age -d")
	sh(t, "cp etcd/member/snap/db x")
	running := testenv.Must(bbolt.Open("x", 0o600, nil))
	open("in use by a running etcd")
	running.Close()

	var huge bytes.Buffer
	testenv.Must(0, tar.NewWriter(&huge).WriteHeader(&tar.Header{Name: "db", Size: 1 << 50}))
	testenv.Must(0, os.WriteFile("x", append(huge.Bytes(), testenv.Must(os.ReadFile("s.db"))...), 0o600))
	open("set TMPDIR")
}

// Restoring the data directory of a reinstalled member would replace the cluster with an empty one.
func TestEmptyDatabase(t *testing.T) {
	fixture(t)
	db := testenv.Must(bbolt.Open("etcd/member/snap/db", 0o600, nil))
	testenv.Must(0, db.Update(func(tx *bbolt.Tx) error {
		testenv.Must(0, tx.DeleteBucket([]byte(etcd.KeyBucket)))
		_, err := tx.CreateBucket([]byte(etcd.KeyBucket))
		return err
	}))
	testenv.Must(0, db.Close())
	if f := testenv.Must(snapfile.Open(t.Context(), "etcd")); !strings.Contains(f.Problem, "empty etcd") {
		t.Errorf("%+v", f.Snapshot)
	}
}

func TestKeys(t *testing.T) {
	const loose = "mkdir -p b/pki/etcd; echo 1 >b/pki/sa.key; echo 2 >b/pki/etcd/ca.crt; echo 3 >b/pki/apiserver.key; " +
		"echo kind: EncryptionConfiguration >b/enc.yaml; "
	const packed = "echo 4 >k; tar cf s.db.keys.tar k; "
	for script, want := range map[string]string{
		packed + "gzip s.db":                               "k=4",
		packed + "gzip s.db s.db.keys.tar":                 "k=4",
		packed + "tar czf a s.db*; rm s.db*; mv a s.db.gz": "k=4",
		loose + "tar czf s.db.gz b s.db":                   "encryption.yaml=kind: EncryptionConfiguration ca.crt=2 sa.key=1",
		loose + "cp -r b c; tar czf s.db.gz b c s.db":      "",
	} {
		t.Run("", func(t *testing.T) {
			fixture(t)
			sh(t, script)
			f := testenv.Must(snapfile.Open(t.Context(), "s.db.gz"))
			defer f.Close()
			var got []string
			if b, err := f.Bundle(); err == nil {
				for _, name := range slices.Sorted(maps.Keys(b.Keys)) {
					got = append(got, path.Base(name)+"="+strings.TrimSpace(string(b.Keys[name].Text)))
				}
			}
			if strings.Join(got, " ") != want || f.WithKeys != (want != "") {
				t.Errorf("%s: %q, want %q", script, got, want)
			}
		})
	}
}

func TestBesideFindsTheNewestIntact(t *testing.T) {
	snapshot := fixture(t)
	for age, name := range []string{"given.db", "cut.db", "other.bak", "good.db", "s.db"} {
		text := snapshot
		if age < 2 {
			text = text[:9000]
		}
		testenv.Must(0, os.WriteFile(name, text, 0o600))
		testenv.Must(0, os.Chtimes(name, time.Time{}, time.Now().Add(-time.Duration(age)*time.Hour)))
	}
	if offer := snapfile.Beside(t.Context(), "given.db").Offer(); !strings.Contains(offer, "is good.db (") {
		t.Errorf("%q", offer)
	}
}

//go:build long

package backup_test

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"quorate.dev/quorate/internal/backup/archive"
	"quorate.dev/quorate/internal/backup/store"
	"quorate.dev/quorate/internal/client/s3/s3test"
	"quorate.dev/quorate/internal/util/testenv"
)

// TestS3 repeats the cases of TestDirectory on a real server. Hosts can only write to it, and the operator can only read.
func TestS3(t *testing.T) {
	bucket, original := s3test.Start(t), store.Dir(t.TempDir())
	written := upload(t, original)
	credentials := string(original) + "/credentials"
	testenv.Must(0, os.WriteFile(credentials, fmt.Appendf(nil, "%s[hosts]\n%s", s3test.ReadOnly.Text(), s3test.WriteOnly.Text()), 0o600))
	for _, v := range os.Environ() {
		if name, _, _ := strings.Cut(v, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	t.Setenv("AWS_CONFIG_FILE", os.DevNull)
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", credentials)
	t.Setenv("AWS_CA_BUNDLE", bucket.CAFile)
	run := func(name string, test func(*testing.T, operator, *uploads)) {
		t.Run(name, func(t *testing.T) {
			prefix := "case=" + name + "+ü"
			u := written.in(bucket.Client(t, s3test.WriteOnly, prefix))
			u.reader = bucket.Client(t, s3test.ReadOnly, prefix)
			for _, kind := range []archive.Kind{archive.Keys, archive.Snapshot, archive.Segment} {
				for _, o := range testenv.Must(original.List(t.Context(), kind.Prefix())) {
					testenv.Must(0, u.Store.Put(t.Context(), o.Name, testenv.Must(original.Get(t.Context(), o.Name, o.Size))))
				}
			}
			test(t, newOperator(t, u, u.Store.String()), u)
		})
	}
	for name, test := range cases {
		run(name, test)
	}
	run("access", access)
	run("sizes", sizes)
}

func access(t *testing.T, o operator, u *uploads) {
	if _, err := u.Store.Get(t.Context(), u.keys[0].PartName(0), 1<<20); err == nil || errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the hosts' key reads: %v", err)
	}
	if _, err := u.reader.Get(t.Context(), "absent", 1); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing object: %v", err)
	}
	o.run("list --s3-profile hosts", 1, "403", "those of the hosts can only write")
	endpoint, path, _ := strings.Cut(o.location, "/backups/")
	t.Setenv("AWS_ENDPOINT_URL", endpoint)
	o.location = "s3://backups/" + path
	o.run("verify", 0, "revision 6")
	t.Setenv("AWS_CA_BUNDLE", "")
	o.run("list", 1, "--s3-ca")
}

// sizes needs several parts, and several pages of a listing.
func sizes(t *testing.T, _ operator, u *uploads) {
	want := make([]byte, 40<<20)
	testenv.Must(rand.NewChaCha8([32]byte{}).Read(want))
	m := u.Write(t, u.snapshots[0], want)
	if got := u.content(t, m); !bytes.Equal(got, want) {
		t.Errorf("got %d bytes that differ from the %d that were written", len(got), len(want))
	}
	var g errgroup.Group
	g.SetLimit(8)
	for i := range 2100 {
		g.Go(func() error { return u.Store.Put(t.Context(), fmt.Sprintf("many/%d/%d", i%2, i), []byte("x")) })
	}
	testenv.Must(0, g.Wait())
	if all, err := u.reader.List(t.Context(), "many/"); len(all) != 2100 {
		t.Errorf("listed %d of 2100 objects: %v", len(all), err)
	}
}

package etcd_test

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"quorate.dev/quorate/internal/client/etcd"
)

// A snapshot read offline has the revision, keys and values that etcd serves.
func TestDatabaseAgreesWithEtcd(t *testing.T) {
	c := newTestCluster(t, 1)
	one := c.start(c.nodes[0], etcd.New, c.nodes[0]).client()
	eventually(t, "healthy", one.Health)
	ctx, random := t.Context(), rand.New(rand.NewPCG(1, 2))
	do := func(ops ...clientv3.Op) int64 {
		t.Helper()
		r, err := one.Etcd.Txn(ctx).Then(ops...).Commit()
		if err != nil {
			t.Fatal(err)
		}
		return r.Header.Revision
	}
	do(clientv3.OpPut("/s/a", "k8s:enc:aescbc:v1:replaced:x"), clientv3.OpPut("/s/b", "k8s:enc:kms:v2:vault:x"),
		clientv3.OpPut("/s/c", "k8s:enc:aescbc:v1:deleted:x"))
	do(clientv3.OpPut("/s/a", "k8s:enc:secretbox:v1:new:x:y"), clientv3.OpDelete("/s/c"))
	for range 30 {
		ops := []clientv3.Op{}
		for _, n := range random.Perm(100)[:20] {
			if key := fmt.Sprint("/k/", n); random.IntN(4) == 0 {
				ops = append(ops, clientv3.OpDelete(key))
			} else {
				ops = append(ops, clientv3.OpPut(key, strings.Repeat("v", random.IntN(1<<random.IntN(15)))))
			}
		}
		do(ops...)
	}
	for _, compact := range []bool{false, true} {
		do(clientv3.OpPut("/last", ""))
		if last := do(clientv3.OpDelete("/last")); compact {
			if _, err := one.Etcd.Compact(ctx, last, clientv3.WithCompactPhysical()); err != nil {
				t.Fatal(err)
			}
		}
		file := filepath.Join(t.TempDir(), "snapshot.db")
		if _, err := one.SaveFile(ctx, file); err != nil {
			t.Fatal(err)
		}
		served, err := one.Etcd.Get(ctx, "/k/", clientv3.WithPrefix())
		if err != nil {
			t.Fatal(err)
		}
		db, err := etcd.OpenDatabase(file)
		if err != nil {
			t.Fatal(err)
		}
		defer db.Close()
		want, got := map[string]int{}, map[string]int{}
		for _, kv := range served.Kvs {
			want[kv.String()]++
		}
		err = db.Live("/k/", func(kv *mvccpb.KeyValue) error { got[kv.String()]++; return nil })
		if err != nil || !maps.Equal(got, want) || db.Revision != served.Header.Revision {
			t.Errorf("%d keys at revision %d, want %d at %d: %v", len(got), db.Revision, len(want), served.Header.Revision, err)
		}
		var keys []string
		err = db.Live("/s/", func(kv *mvccpb.KeyValue) error { keys = append(keys, etcd.EncryptedWith(kv.Value)); return nil })
		if err != nil || !slices.Equal(keys, []string{"vault of kms", "new of secretbox"}) {
			t.Error(keys, err)
		}
	}
	// Free pages hold earlier versions of the tree. A reference that a flip turns to one of them is valid, and only a checksum shows that.
	file := filepath.Join(t.TempDir(), "defragmented.db")
	if err := one.Defragment(ctx); err != nil {
		t.Fatal(err)
	} else if _, err := one.SaveFile(ctx, file); err != nil {
		t.Fatal(err)
	}
	damageEveryPage(t, file)
}

// damageEveryPage flips bits at the start of each page, where its structure is. No flip may crash or change which keys exist.
func damageEveryPage(t *testing.T, file string) {
	count := func() (n int, err error) {
		db, err := etcd.OpenDatabase(file)
		if err != nil {
			return 0, err
		}
		defer db.Close()
		return n, db.Each(etcd.KeyBucket, func(_, _ []byte) error { n++; return nil })
	}
	want, _ := count()
	data, errRead := os.ReadFile(file)
	f, errOpen := os.OpenFile(file, os.O_WRONLY, 0)
	if err := errors.Join(errRead, errOpen); err != nil || want == 0 {
		t.Fatal(want, err)
	}
	defer f.Close()
	found := 0
	for page := 0; page+64 < len(data); page += 4096 {
		for _, at := range []int{page, page + 8, page + 10, page + 12, page + 20, page + 24, page + 28} {
			_, _ = f.WriteAt([]byte{data[at] ^ 1<<(page>>12%8)}, int64(at))
			if n, err := count(); errors.As(err, new(etcd.DamagedError)) {
				found++
			} else if err != nil || n != want {
				t.Errorf("with a flipped bit at %d: %d entries, want %d: %v", at, n, want, err)
			}
			_, _ = f.WriteAt(data[at:at+1], int64(at))
		}
	}
	if found < want/2 {
		t.Errorf("only %d flips were noticed", found)
	}
}

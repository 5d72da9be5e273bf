package offline

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/limits"
)

// onDisk reads a copy of the database of the host's own etcd member. The copy contains the cluster's Secrets, so it is unlinked before
// anything is written to it, and disappears however this process exits.
func (s Source) onDisk(ctx context.Context, prefixes []string) (content, error) {
	dir := cmp.Or(s.DataDir, s.Flag("etcd", "data-dir"))
	if dir == "" {
		return content{}, errors.New("no etcd with a --data-dir could be identified as the member on this host")
	}
	db := path.Join(dir, "member", "snap", "db")
	f, err := os.CreateTemp("", "quorate-etcd-")
	if err != nil {
		return content{}, err
	}
	if os.Remove(f.Name()) != nil { // Windows cannot remove an open file
		defer os.Remove(f.Name())
	}
	defer f.Close()
	ctx, cancel := limits.Idle(ctx, limits.CopyStep)
	defer cancel()
	if err := host.Download(ctx, s.Host, db, f); err != nil {
		return content{}, err
	}
	c, err := database(f, prefixes)
	if err != nil {
		return content{}, fmt.Errorf("%s: %w", db, err)
	}
	c.from = db
	return c, nil
}

// database reads the members, which are stored as JSON in a bucket, and the values of all keys with one of the prefixes.
func database(f *os.File, prefixes []string) (c content, err error) {
	db, err := etcd.ReadDatabase(f)
	if err != nil {
		return c, err
	}
	c.values = map[string][]byte{}
	err = errors.Join(db.Each("members", func(_, text []byte) error {
		var m etcd.Member
		err := json.Unmarshal(text, &m)
		c.members = append(c.members, m)
		return err
	}), db.Live("", func(kv *mvccpb.KeyValue) error {
		if key := string(kv.Key); slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(key, p) }) {
			c.values[key] = kv.Value
		}
		return nil
	}))
	return c, err
}

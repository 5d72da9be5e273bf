package offline

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/node/host"
)

const (
	piece    = 16 << 20 // bytes of the database in one answer
	copyTime = 15 * time.Minute
)

// onDisk reads a copy of the database of the host's own member. The copy holds the
// cluster's Secrets, so it loses its name before anything is in it: it is gone when this
// process ends, however that happens.
func (s Source) onDisk(ctx context.Context, prefixes []string) (content, error) {
	dir := s.Flag("etcd", "data-dir")
	if dir == "" {
		return content{}, errors.New("no etcd with a --data-dir was found on this host")
	}
	db := path.Join(dir, "member", "snap", "db")
	f, err := os.CreateTemp("", "quorate-etcd-")
	if err != nil {
		return content{}, err
	}
	if os.Remove(f.Name()) != nil { // Windows removes no open file
		defer os.Remove(f.Name())
	}
	defer f.Close()
	if err := fetch(ctx, s.Host, db, f); err != nil {
		return content{}, err
	}
	c, err := database(f, prefixes)
	if err != nil {
		return content{}, fmt.Errorf("%s: %w", db, err)
	}
	c.from = db
	return c, nil
}

// fetch copies a file that nobody writes meanwhile.
func fetch(ctx context.Context, h host.Host, file string, to io.Writer) error {
	ctx, cancel := context.WithTimeout(ctx, copyTime)
	defer cancel()
	said, err := host.Output(ctx, h, host.Script{What: "read " + file, Text: `wc -c <"$1" && sha256sum <"$1"`, Args: []string{file},
		Data: []string{file}})
	if err != nil {
		return err
	}
	var size int64
	var want string
	if _, err := fmt.Sscan(said, &size, &want); err != nil {
		return fmt.Errorf("read size and digest of %s: %w", file, err)
	}
	sum := sha256.New()
	for n := int64(0); n*piece < size; n++ {
		a, err := host.Query(ctx, h, host.Script{What: "read " + file, Secret: true, Args: []string{file, fmt.Sprint(piece), fmt.Sprint(n)},
			Text: `frame piece; dd if="$1" bs="$2" skip="$3" count=1 2>/dev/null | gzip -1; frame_end` + "\n"})
		if err != nil {
			return err
		}
		packed, _ := a.Part("piece")
		r, err := gzip.NewReader(bytes.NewReader(packed))
		if err == nil {
			_, err = io.CopyN(io.MultiWriter(to, sum), r, min(piece, size-n*piece))
		}
		if err != nil {
			return fmt.Errorf("copy %s: %w", file, err)
		}
	}
	if hex.EncodeToString(sum.Sum(nil)) != want {
		return fmt.Errorf("%s changed while it was being read", file)
	}
	return nil
}

// database reads the members, which a bucket holds as JSON, and the values of the keys with the prefixes.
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

package snapfile

import (
	"context"
	_ "embed"
	"encoding/hex"
	"fmt"
	"io"
	"path"
	"strings"
	"time"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/host"
)

//go:embed describe.sh
var describeScript string

// Check verifies a snapshot on a host. An ordinary snapshot is verified there, and the result has no Plain. Anything else is
// fetched.
func Check(ctx context.Context, h host.Host, at layout.Layout, file string) (*File, error) {
	s, err := etcd.CheckSnapshot(ctx, h, at, file)
	if err != nil {
		return nil, err
	}
	if s.Problem == "" {
		return &File{Snapshot: s}, nil
	}
	return fetch(ctx, h, file, &s)
}

// Fetch is Open for a file or data directory on a host.
func Fetch(ctx context.Context, h host.Host, file string) (*File, error) {
	return fetch(ctx, h, file, nil)
}

// fetch downloads and opens a file, unless the host's verdict on it is final.
func fetch(ctx context.Context, h host.Host, file string, verdict *etcd.Snapshot) (*File, error) {
	f := &File{Snapshot: etcd.Snapshot{Host: h.Name(), Path: file}}
	names := []string{file}
	for _, name := range databaseFiles {
		names = append(names, path.Join(file, name))
	}
	out, err := host.Output(ctx, h, host.Script{What: "look at " + file, Text: describeScript, Args: names, Secret: true})
	switch {
	case err != nil:
		return nil, err
	case out == "directory":
		return nil, notDataDir(f.Name())
	case out == "none":
		return f.finish(etcd.DamagedError("there is no such file"))
	}
	var which, lock uint
	var modified int64
	var first string
	if _, err := fmt.Sscan(out, &which, &f.Size, &modified, &lock, &first); err != nil || which >= uint(len(names)) {
		return nil, host.Errorf(h.Name(), "look at %s: the response is not valid", file)
	}
	f.Time = time.Unix(modified, 0).UTC()
	head, _ := hex.DecodeString(strings.TrimPrefix(first, "x")) // anything else is an unknown format
	switch kind := formatOf(head).name; {
	case verdict != nil && which == 0 && (kind == "" || kind == database && f.Size%512 != 0):
		return &File{Snapshot: *verdict}, nil
	case kind == database && lock == 75:
		return nil, inUse(f.Name())
	}
	local, err := f.store(f.Size, func(w io.Writer) error { return host.Download(ctx, h, names[which], w) })
	if err == nil {
		err = f.load(ctx, local)
	}
	if err == nil {
		f.keysBeside(func(name string) ([]byte, error) { return h.ReadFile(ctx, name) })
	}
	return f.finish(err)
}

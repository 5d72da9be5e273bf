package etcd

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path"
	"strconv"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/limits"
)

// temporaryPrefix begins the names of SaveTemporary's directories, which are among a host's snapshots.
const temporaryPrefix = ".download-"

// prepareTemporary deletes what killed runs have left behind a day ago or more. It fails if a copy of the database would leave less than a
// fifth of the file system free, because the kubelet evicts pods at 15%.
const prepareTemporary = `(umask 022 && mkdir -p -- "${1%/*}") && (umask 077 && mkdir -p -- "$1") || exit
find "$1" -mindepth 1 -maxdepth 1 -name "$2*" -mmin +1440 -exec rm -rf -- {} + || exit
set -- $(stat -f -c '%a %b %S' -- "$1") $(stat -c %s -- "$3")
[ $# = 4 ] && [ $(($1 - $4 / $3)) -gt $(($2 / 5)) ] || { echo "too little disk space is free" >&2; exit 1; }`

// SaveTemporary is like SaveSnapshot, but leaves the host's other snapshots alone. The caller must call remove, even after an error.
func SaveTemporary(ctx context.Context, h host.Host, at layout.Layout) (file string, remove func() error, err error) {
	const doing = "save a temporary etcd snapshot"
	dir := path.Join(at.Own.Snapshots, temporaryPrefix+rand.Text()[:8])
	remove = func() error {
		ctx, cancel := limits.With(context.WithoutCancel(ctx), limits.Inspect)
		defer cancel()
		if _, err := h.Run(ctx, host.Cmd{Args: []string{"rm", "-rf", "--", dir}}); err != nil {
			return fmt.Errorf("%w; delete that directory yourself", err)
		}
		return nil
	}

	prepare := host.Script{What: doing, Text: prepareTemporary,
		Args: []string{at.Own.Snapshots, temporaryPrefix, at.Etcd.Member() + "/snap/db"}}
	if _, err := host.Output(ctx, h, prepare); err != nil {
		return "", remove, err
	}
	all, err := snapshots(ctx, h, at, doing, "snapshot", "save", dir, "1", strconv.Itoa(MinSpareDisk>>10))
	if err != nil {
		return "", remove, err
	}
	if len(all) != 1 || path.Dir(all[0].Path) != dir {
		return "", remove, host.Errorf(h.Name(), "%s: the host did not report its location: %v", doing, all)
	}
	return all[0].Path, remove, nil
}

// DownloadSnapshot is like Client.SaveFile for a snapshot on a host.
func DownloadSnapshot(ctx context.Context, h host.Host, from, file string) (s Snapshot, err error) {
	err = WriteNew(file, func(f *os.File) error {
		if err := host.Download(ctx, h, from, f); err != nil {
			return err
		}
		if s, err = CheckSnapshotFile(f.Name()); err == nil && s.Problem != "" {
			return errors.New(s.Problem)
		}
		return err
	})
	if err != nil {
		return Snapshot{}, err
	}
	s.Path = file
	return s, nil
}

package rehearse

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/ops/etcdadmin"
	"quorate.dev/quorate/internal/ops/scratch"
	"quorate.dev/quorate/internal/util/localfile"
	"quorate.dev/quorate/internal/util/seconds"
)

// Job is one rehearsal.
type Job struct {
	*etcdadmin.Guard
	File     string          // a snapshot on this machine; "": the newest of the hosts
	Living   *kubeapi.Client // nil if no API server responds
	Binaries func(names ...string) ([]artifact.File, error)
}

// Result is the outcome of a rehearsal.
type Result struct {
	Snapshot etcd.Snapshot   `json:"snapshot"`
	Age      seconds.Seconds `json:"ageSeconds"`
	Took     seconds.Seconds `json:"tookSeconds"` // from the file to a responding API server
	Objects  int             `json:"objects"`
	Secrets  int             `json:"secrets"`
	Compared bool            `json:"compared"`
	Lost     []string        `json:"lost"`     // made since
	Changed  []string        `json:"changed"`  // since
	Returned []string        `json:"returned"` // deleted since
	Notes    []string        `json:"notes"`
	Problems []string        `json:"problems"`
}

// Text formats the result.
func (r Result) Text() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s is %s old\nrestored in %.1f s: %d objects read back, including %d Secrets\n",
		strings.TrimPrefix(r.Snapshot.Host+":"+r.Snapshot.Path, ":"), r.Age, r.Took.Duration().Seconds(), r.Objects, r.Secrets)
	if r.Compared {
		b.WriteString("a restore now would\n")
		for i, names := range [][]string{r.Lost, r.Changed, r.Returned} {
			fmt.Fprintf(&b, "  %s: %d\n", [...]string{"lose", "revert", "bring back"}[i], len(names))
			const few = 5
			for _, name := range names[:min(few, len(names))] {
				fmt.Fprintf(&b, "    %s\n", name)
			}
			if len(names) > few {
				b.WriteString("    … -o json lists them all\n")
			}
		}
	}
	for _, n := range r.Notes {
		fmt.Fprintf(&b, "note: %s\n", n)
	}
	for _, p := range r.Problems {
		fmt.Fprintf(&b, "FAILED: %s\n", p)
	}
	return b.String()
}

// Run rehearses a restore. It fails if the snapshot cannot be fetched or served.
func (j Job) Run(ctx context.Context) (r Result, err error) {
	r = Result{Lost: []string{}, Changed: []string{}, Returned: []string{}, Notes: []string{}, Problems: []string{}}
	s, err := scratch.New()
	if err != nil {
		return r, err
	}
	defer s.Close()
	file, err := j.snapshot(ctx, &r, s.Dir)
	if err != nil {
		return r, err
	}
	r.Age = seconds.Seconds(time.Since(r.Snapshot.Time).Round(time.Second))
	key, err := j.encryption(ctx, &r)
	if err != nil {
		return r, err
	}
	programs, err := j.Binaries(scratch.Programs...)
	if err != nil {
		return r, err
	}
	begun := time.Now()
	api, err := s.Serve(ctx, programs, file, key, scratch.OptionsOf(j.Seen.Goal.File))
	if err != nil {
		return r, fmt.Errorf("restore %s: %w", r.Snapshot.Path, err)
	}
	r.Took = seconds.Seconds(time.Since(begun))
	return r, r.compare(ctx, api, j.Living)
}

// snapshot fetches a verified snapshot to this machine.
func (j Job) snapshot(ctx context.Context, r *Result, dir string) (file string, err error) {
	if file = j.File; file == "" {
		for _, l := range j.Snapshots(ctx, false) {
			if l.Err != "" {
				r.Notes = append(r.Notes, fmt.Sprintf("%s could not be queried and may have a newer snapshot: %s", l.Host, l.Err))
			}
			for _, s := range l.Snapshots {
				if s.Time.After(r.Snapshot.Time) {
					r.Snapshot = s
				}
			}
		}
		if r.Snapshot.Path == "" {
			return "", errors.New("no host that could be queried has a snapshot; next: quorate etcd snapshot save, and set spec.keep for regular " +
				"snapshots")
		}
		file = filepath.Join(dir, "snapshot.db")
		if err := download(ctx, j.Hosts[model.HostID(r.Snapshot.Host)], r.Snapshot, file); err != nil {
			return "", fmt.Errorf("fetch %s: %w", r.Snapshot.Path, err)
		}
	}
	read, err := etcd.CheckSnapshotFile(file)
	if j.File != "" {
		r.Snapshot = read
	}
	if r.Snapshot.Checked = true; err == nil && read.Problem != "" {
		err = fmt.Errorf("%s is BROKEN: %s", r.Snapshot.Path, read.Problem)
	}
	return file, err
}

// download fetches a file in parts that each fit the output limit.
func download(ctx context.Context, h host.Host, s etcd.Snapshot, to string) error {
	f, err := os.Create(to)
	if err != nil {
		return err
	}
	const mib = 8
	for at := int64(0); at<<20 < s.Size && err == nil; at += mib {
		var a host.Reply
		a, err = host.Query(ctx, h, host.Script{What: "read a snapshot", Args: []string{s.Path, fmt.Sprint(at), fmt.Sprint(mib)},
			Text: `frame part; dd "if=$1" bs=1048576 "skip=$2" "count=$3" || exit; frame_end`})
		if part, _ := a.Part("part"); err == nil {
			_, err = f.Write(part)
		}
	}
	return errors.Join(err, f.Close())
}

// encryption returns the configuration for decrypting Secrets: the one next to the snapshot, or the cluster's.
func (j Job) encryption(ctx context.Context, r *Result) (text []byte, err error) {
	beside := r.Snapshot.Path + etcd.KeysSuffix
	if j.File == "" {
		text, err = j.Hosts[model.HostID(r.Snapshot.Host)].ReadFile(ctx, beside)
	} else {
		text, err = localfile.Read(beside, 1<<20)
	}
	switch r.Snapshot.WithKeys = err == nil; {
	case errors.Is(err, fs.ErrNotExist) && j.Seen.Shared != nil:
		r.Notes = append(r.Notes, "no keys are stored with the snapshot, so the cluster's were used: keep a copy of them (etcd snapshot save "+
			"--with-keys)")
		return j.Seen.Shared.Encryption, nil
	case err != nil:
		return nil, fmt.Errorf("read the snapshot's keys: %w", err)
	}
	for in := tar.NewReader(bytes.NewReader(text)); ; {
		switch h, err := in.Next(); {
		case errors.Is(err, io.EOF):
			return nil, nil // its Secrets are not encrypted
		case err != nil:
			return nil, fmt.Errorf("read %s: %w", beside, err)
		case "/"+h.Name == j.Seen.Goal.Layout.PKI.Encryption:
			return io.ReadAll(in)
		}
	}
}

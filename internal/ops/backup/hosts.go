package backup

import (
	"bytes"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"strconv"
	"strings"
	"sync"
	"time"

	"quorate.dev/quorate/internal/backup/history"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/ops/etcdadmin"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/lists"
)

// Hosted is the history that the etcd hosts hold. Its bases and segments are read over SSH when they are opened.
type Hosted struct {
	history.Catalog
	// Problems name the hosts and snapshots that could not be read. They may hold what the catalog shows as a gap.
	Problems []string
}

// OnHosts lists the snapshots and segments on every current or former etcd host. It verifies each snapshot, and needs no running
// etcd.
func OnHosts(ctx context.Context, hosts map[model.HostID]host.Host, ob *observe.Observation) Hosted {
	listed := (&etcdadmin.Guard{Hosts: hosts, Seen: ob}).Snapshots(ctx, true)
	segments, errs := make([][]history.Segment, len(listed)), make([]error, len(listed))
	host.Each(listed, func(i int, l etcdadmin.Listed) {
		if ob.Facts[l.Host].Err == nil {
			segments[i], errs[i] = segmentsOn(ctx, hosts[l.Host], ob.Goal.Layout.Own.Keep.History)
		}
	})
	past := ob.Past()
	stale := func(etcdCluster string, written time.Time) bool { // old hosts that came back after a recovery go on recording
		superseded, err := time.Parse(time.RFC3339, past[etcdCluster].At)
		return err == nil && written.After(superseded)
	}
	var all Hosted
	problem := func(format string, args ...any) { all.Problems = append(all.Problems, fmt.Sprintf(format, args...)) }
	for i, l := range listed {
		if l.Err != "" {
			problem("could not query %s: %s", l.Host, l.Err)
		} else if errs[i] != nil {
			problem("could not query %s: %s", l.Host, host.Reason(errs[i], string(l.Host)))
		}
		all.Segments = append(all.Segments, lists.Where(segments[i], func(s history.Segment) bool { return !stale(s.Cluster(), s.From) })...)
		for _, s := range l.Snapshots {
			if s.Problem != "" || s.Revision == 0 {
				problem("not using %s:%s: %s", l.Host, s.Path, s)
			} else if stale(ob.Facts[l.Host].DataOf, s.Time) {
				problem("not using %s:%s: that host's etcd cluster had been superseded by then", l.Host, s.Path)
			} else {
				all.Bases = append(all.Bases, baseOn(hosts[l.Host], s))
			}
		}
	}
	return all
}

func baseOn(h host.Host, s etcd.Snapshot) history.Base {
	return history.Base{Name: h.Name() + ":" + s.Path, Revision: s.Revision, Time: s.Time,
		Open: func(ctx context.Context, dir string) (string, error) {
			f, err := os.CreateTemp(dir, "base-*.db")
			if err != nil {
				return "", err
			}
			return f.Name(), errors.Join(host.Download(ctx, h, s.Path, f), f.Close())
		}}
}

// A day has thousands of segments, so one command reads a batch of them.
const (
	batchBytes = 4 << 20
	batchFiles = 200
)

// hostSegments reads one host's segments, and holds the last two batches in memory.
type hostSegments struct {
	host   host.Host
	dir    string
	mutex  sync.Mutex
	recent [2]struct {
		batch *batch
		reply host.Reply
	}
}

type batch struct {
	names []string
	size  int64
}

// A segment may expire while ls runs, which is no failure.
const listSegments = `[ -d "$1" ] || exit 0
cd "$1" && { LC_ALL=C ls -ln 2>/dev/null || LC_ALL=C ls -ln; }`

//go:embed segments.sh
var readSegments string

func segmentsOn(ctx context.Context, h host.Host, dir string) ([]history.Segment, error) {
	out, err := host.Output(ctx, h, host.Script{What: "list " + dir, Text: listSegments, Args: []string{dir}})
	if err != nil {
		return nil, err
	}
	var all []history.Segment
	from, current := &hostSegments{host: h, dir: dir}, &batch{}
	for line := range strings.Lines(out) {
		fields := strings.Fields(line)
		if len(fields) != 9 {
			continue
		}
		s, ok := history.ParseSegment(fields[8])
		if s.Size, err = strconv.ParseInt(fields[4], 10, 64); !ok || err != nil {
			continue
		}
		if current.size+s.Size > batchBytes || len(current.names) == batchFiles {
			current = &batch{}
		}
		b, name := current, fields[8]
		b.names, b.size = append(b.names, name), b.size+s.Size
		s.Source, s.Open = h.Name(), func(ctx context.Context) (io.ReadCloser, error) {
			data, err := from.read(ctx, b, name)
			return io.NopCloser(bytes.NewReader(data)), err
		}
		all = append(all, s)
	}
	return all, nil
}

func (s *hostSegments) read(ctx context.Context, b *batch, name string) ([]byte, error) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if b.size > host.DownloadPart { // a single, very large transaction
		var data bytes.Buffer
		err := host.Download(ctx, s.host, path.Join(s.dir, name), &data)
		return data.Bytes(), err
	}
	if s.recent[0].batch != b {
		s.recent[0], s.recent[1] = s.recent[1], s.recent[0]
	}
	if s.recent[0].batch != b {
		reply, err := host.Query(ctx, s.host, host.Script{What: "read segments in " + s.dir, Text: readSegments, Secret: true,
			Args: append([]string{s.dir}, b.names...), Bytes: b.size})
		if err != nil {
			return nil, err
		}
		s.recent[0].batch, s.recent[0].reply = b, reply
	}
	data, ok := s.recent[0].reply.Part(name)
	if !ok {
		return nil, fs.ErrNotExist
	}
	return data, nil
}

package history

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"quorate.dev/quorate/internal/util/disk"
	"quorate.dev/quorate/internal/util/filelock"
	"quorate.dev/quorate/internal/util/localfile"
)

const (
	openName     = "open.partial" // the segment that is being written; it gets its name only when it is complete and on disk
	uploadedName = "uploaded"     // holds the name of the last segment that was uploaded
)

// spool is a recorder's directory.
type spool struct {
	*encoder
	dir      *os.File // locked
	file     *os.File // the open segment, if any
	from     position
	sequence int64 // the highest in use
	finished bool  // the last attempt to finish a segment succeeded, or there was none
}

func openSpool(path string) (*spool, error) {
	e, err := newEncoder()
	if err := errors.Join(err, os.MkdirAll(path, 0o700)); err != nil {
		return nil, err
	}
	dir, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	if err := filelock.Try(dir, errors.New("another recorder is using it")); err != nil {
		dir.Close()
		return nil, fmt.Errorf("lock %s: %w", path, err)
	}
	s := &spool{encoder: e, dir: dir, sequence: lastUploaded(path).Sequence, finished: true}
	_ = os.Remove(s.path(openName)) // left by a killed recorder; etcd delivers those revisions again
	return s, nil
}

func (s *spool) close()                  { filelock.Release(s.dir) }
func (s *spool) path(name string) string { return filepath.Join(s.dir.Name(), name) }

// resume returns the position at the end of the newest segment, or none. It deletes damaged segments at the end, so that their
// revisions are recorded again.
func (s *spool) resume(ctx context.Context, say func(string, ...any)) (position, error) {
	for {
		segment, _, err := summarize(s.dir.Name())
		if err != nil || segment.Open == nil {
			return position{}, err
		}
		s.sequence = max(s.sequence, segment.Sequence)
		_, end, err := scan(ctx, segment, func(*revision) {})
		if !errors.As(err, new(damagedError)) {
			return end, err
		}
		say("%v; deleting it", err)
		if err := os.Remove(s.path(segment.Name())); err != nil {
			return position{}, err
		}
	}
}

func (s *spool) begin(at position) (err error) {
	if s.file, err = os.OpenFile(s.path(openName), os.O_CREATE|os.O_TRUNC|os.O_WRONLY|unix.O_NOFOLLOW, 0o600); err != nil {
		return err
	}
	s.from = at
	s.start(s.file, at)
	return nil
}

// finish gives the open segment its name. It discards one that could not be written.
func (s *spool) finish(at position) error {
	f := s.file
	if s.file = nil; f == nil {
		return s.err
	}
	defer os.Remove(f.Name())
	segment := Segment{Sequence: s.sequence + 1, Timeline: at.Timeline, First: s.from.Revision + 1, Last: at.Revision,
		From: s.from.Current, To: at.Current}
	if s.err = errors.Join(s.end(at), f.Sync(), f.Close()); s.err == nil {
		s.err = os.Rename(f.Name(), s.path(segment.Name()))
	}
	if s.err == nil {
		s.sequence++
		s.err = s.dir.Sync()
	}
	s.finished = s.err == nil
	return s.err
}

// empty reports whether the open segment would add nothing to the one before.
func (s *spool) empty(at position) bool {
	return s.file != nil && s.err == nil && at.Revision == s.from.Revision && at.Current.Equal(s.from.Current)
}

func (s *spool) discard() {
	s.file.Close()
	_ = os.Remove(s.file.Name())
	s.file = nil
}

// makeRoom deletes the segments that are too old or too many. Age counts from the newest, so nothing expires while etcd is down,
// which is when the history is needed. It returns an error while the disk is too full for another segment.
func (r *recorder) makeRoom() error {
	if err := r.expire(); err != nil {
		return err
	}
	space, err := disk.Local(r.Dir)
	if err == nil && space.FreeBytes < r.Reserve+r.SegmentBytes {
		err = fmt.Errorf("%s has less than %d MiB free, which is left for etcd; free up space", r.Dir, (r.Reserve+r.SegmentBytes)>>20)
	}
	return err
}

func (r *recorder) expire() error {
	newest, total, err := summarize(r.Dir)
	expired := func(s Segment) bool {
		// A step of the clock makes all segments look old. How many have followed one shows how much time has really passed, at most.
		age := min(newest.To.Sub(s.To), time.Duration(newest.Sequence-s.Sequence)*r.Every)
		return s.Sequence < newest.Sequence && (r.MaxBytes > 0 && total > r.MaxBytes || r.MaxAge > 0 && age > r.MaxAge)
	}
	for err == nil {
		var oldest []Segment
		if oldest, err = listAfter(r.Dir, 0); len(oldest) == 0 {
			break
		}
		for _, s := range oldest {
			if err != nil || !expired(s) {
				return err
			}
			err, total = os.Remove(filepath.Join(r.Dir, s.Name())), total-s.Size
		}
	}
	return err
}

func lastUploaded(dir string) Segment {
	text, _ := os.ReadFile(filepath.Join(dir, uploadedName)) // without it, all segments are uploaded again
	s, _ := ParseSegment(strings.TrimSpace(string(text)))
	return s
}

// upload passes finished segments to Upload until ctx ends.
func (r *recorder) upload(ctx context.Context) {
	last := lastUploaded(r.Dir)
	for ctx.Err() == nil {
		all, err := listAfter(r.Dir, last.Sequence)
		for _, s := range all {
			if err != nil {
				break
			}
			if err = r.Upload(ctx, s); errors.As(err, new(damagedError)) {
				r.say("%v; deleting it", err) // the timer then finds a gap, and takes a snapshot
				err = os.Remove(filepath.Join(r.Dir, s.Name()))
			} else if err == nil {
				last = s
				_ = localfile.Replace(filepath.Join(r.Dir, uploadedName), []byte(s.Name()+"\n"), 0o600) // a duplicate is harmless
			}
		}
		if ctx.Err() != nil {
			return
		}
		var retry <-chan time.Time
		problem := ""
		if err != nil {
			problem, retry = err.Error(), time.After(5*r.tick())
		}
		r.update(func(s *Status) { s.Uploaded, s.UploadProblem = last.To, problem })
		if err == nil && len(all) > 0 {
			continue // there may be more
		}
		select {
		case <-ctx.Done():
		case <-r.wake:
		case <-retry:
		}
	}
}

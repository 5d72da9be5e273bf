package history

import (
	"context"
	"errors"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
)

// WriteSegments writes the revisions first to last as a recorder would, faster than etcd could commit them.
func WriteSegments(dir string, first, last int64, put func(revision int64) *mvccpb.KeyValue) error {
	s, err := openSpool(dir)
	if err != nil {
		return err
	}
	defer s.close()
	now := arrival()
	for at := (position{Timeline: "1", Revision: first - 1, Seen: now, Current: now}); at.Revision < last && err == nil; {
		for err = s.begin(at); err == nil && s.size < 10<<20 && at.Revision < last; {
			at.Revision++
			s.revision(at.Revision, now, now)
			s.event(&mvccpb.Event{Kv: put(at.Revision)}, 0)
		}
		err = errors.Join(err, s.finish(at))
	}
	return err
}

// WriteBase writes a snapshot with one key for each revision up to last.
func WriteBase(file string, last int64, put func(revision int64) *mvccpb.KeyValue) error {
	o, err := newOutput(file + ".partial")
	for revision := int64(2); revision <= last && err == nil; revision++ {
		err = o.putKey(put(revision))
	}
	if err != nil {
		return err
	}
	return errors.Join(o.switchTo("meta"), o.finish(file, time.Now()))
}

// Expire and Upload run parts of a recorder, without etcd.
func Expire(dir string, maxAge time.Duration) error {
	return (&recorder{Recorder: Recorder{Dir: dir, MaxAge: maxAge, Every: time.Minute}}).expire()
}

func Upload(ctx context.Context, dir string, to func(context.Context, Segment) error) {
	(&recorder{Recorder: Recorder{Dir: dir, Upload: to}}).upload(ctx)
}

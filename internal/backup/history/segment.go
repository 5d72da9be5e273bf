package history

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Segment describes a file of consecutive revisions. Its name holds all fields up to To, so a listing is enough to find gaps.
type Segment struct {
	Sequence int64 // orders the segments of one recorder
	// Timeline is etcd's cluster ID in hexadecimal. It has a suffix if that cluster was restored under the same ID.
	Timeline string
	// First and Last are the revisions that it holds. If nothing changed, Last is First-1.
	First, Last int64
	// No revision from First on was written before From, and none after Last was written before To.
	From, To time.Time

	Source string // the host or location, for messages
	Size   int64
	// Open returns the file as the recorder wrote it. It may be called concurrently.
	Open func(context.Context) (io.ReadCloser, error)
}

// Base describes a snapshot from which a replay can start.
type Base struct {
	Name     string // for messages
	Cluster  string // etcd's cluster ID in hexadecimal, if known
	Revision int64
	Time     time.Time
	// Open returns the path of a plain snapshot file whose checksum it has verified.
	// It may create files in dir, which the caller removes.
	Open func(ctx context.Context, dir string) (string, error)
}

const nameTime = "20060102T150405.000Z"

var segmentName = regexp.MustCompile(`^(\d{10,18})_([0-9a-f]{1,16}(?:-\d+)?)_(\d{1,18})_(\d{1,18})_([0-9TZ.]+)_([0-9TZ.]+)\.seg$`)

// Name is the segment's file name.
func (s Segment) Name() string {
	return fmt.Sprintf("%010d_%s_%d_%d_%s_%s.seg", s.Sequence, s.Timeline, s.First, s.Last, s.From.UTC().Format(nameTime),
		s.To.UTC().Format(nameTime))
}

// Cluster is etcd's cluster ID in hexadecimal.
func (s Segment) Cluster() string { return clusterOf(s.Timeline) }

func (s Segment) String() string { return strings.TrimSuffix(s.Name()+" on "+s.Source, " on ") }

func clusterOf(timeline string) string {
	cluster, _, _ := strings.Cut(timeline, "-")
	return cluster
}

// ParseSegment is the inverse of Segment.Name. The caller adds Source, Size and Open.
func ParseSegment(name string) (Segment, bool) {
	m := segmentName.FindStringSubmatch(name)
	if m == nil {
		return Segment{}, false
	}
	number := func(text string) int64 { n, _ := strconv.ParseInt(text, 10, 64); return n } // the pattern limits the digits
	from, fromErr := time.Parse(nameTime, m[5])
	to, toErr := time.Parse(nameTime, m[6])
	s := Segment{Sequence: number(m[1]), Timeline: m[2], First: number(m[3]), Last: number(m[4]), From: from, To: to}
	return s, fromErr == nil && toErr == nil && s.First > 0 && s.Last >= s.First-1
}

// List returns the segments in a recorder's directory, oldest first. A directory that does not exist has none.
func List(dir string) (all []Segment, err error) {
	err = walk(dir, func(s Segment) {
		if s.stat(dir) {
			all = append(all, s)
		}
	})
	slices.SortFunc(all, bySequence)
	return all, err
}

// page is how many segments a recorder holds in memory at once. A month has 170,000.
const page = 256

// walk visits the segments in a directory in any order, without their Size and Open.
func walk(dir string, visit func(Segment)) error {
	d, err := os.Open(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	defer d.Close()
	for {
		names, err := d.Readdirnames(page)
		for _, name := range names {
			if s, ok := ParseSegment(name); ok {
				visit(s)
			}
		}
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
	}
}

// listAfter is List for at most one page of the segments after a sequence number.
func listAfter(dir string, sequence int64) (first []Segment, err error) {
	err = walk(dir, func(s Segment) {
		if at, _ := slices.BinarySearchFunc(first, s, bySequence); s.Sequence > sequence && at < page {
			first = slices.Insert(first[:min(len(first), page-1)], at, s)
		}
	})
	var present []Segment
	for _, s := range first {
		if s.stat(dir) {
			present = append(present, s)
		}
	}
	return present, err
}

func bySequence(a, b Segment) int { return cmp.Compare(a.Sequence, b.Sequence) }

// stat sets Size and Open. It returns false if the segment has just expired.
func (s *Segment) stat(dir string) bool {
	path := filepath.Join(dir, s.Name())
	info, err := os.Lstat(path)
	if err == nil {
		s.Size, s.Open = info.Size(), openFile(path)
	}
	return err == nil
}

// summarize returns the newest segment in a directory, if there is one, and the size of all.
func summarize(dir string) (newest Segment, size int64, err error) {
	err = walk(dir, func(s Segment) {
		if s.stat(dir) && s.Sequence > newest.Sequence {
			newest = s
		}
		size += s.Size
	})
	return newest, size, err
}

func openFile(path string) func(context.Context) (io.ReadCloser, error) {
	return func(context.Context) (io.ReadCloser, error) { return os.Open(path) }
}

package backup_test

import (
	"bytes"
	"cmp"
	"encoding/pem"
	"encoding/xml"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sort"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"quorate.dev/quorate/internal/backup/archive"
	"quorate.dev/quorate/internal/cli"
	"quorate.dev/quorate/internal/client/s3"
	"quorate.dev/quorate/internal/util/testenv"
)

// yearInS3 serves a year with the delays of a distant server.
type yearInS3 struct {
	*year
	requests, pages atomic.Int64
	download        atomic.Pointer[time.Time] // when that of a snapshot began
}

func (s *yearInS3) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.requests.Add(1)
	if r.URL.Query().Has("list-type") {
		s.pages.Add(1)
		time.Sleep(150 * time.Millisecond)
		s.list(w, r)
		return
	}
	name := strings.TrimPrefix(r.URL.Path, "/backups/")
	if _, isManifest := archive.Owner(name); !isManifest && strings.HasPrefix(name, archive.Snapshot.Prefix()) {
		s.download.CompareAndSwap(nil, new(time.Now()))
	}
	time.Sleep(30 * time.Millisecond)
	if data, has := s.objects[name]; has {
		w.Write(data)
	} else {
		http.Error(w, "<Error><Code>NoSuchKey</Code></Error>", http.StatusNotFound)
	}
}

func (s *yearInS3) list(w http.ResponseWriter, r *http.Request) {
	var page struct {
		XMLName               xml.Name `xml:"ListBucketResult"`
		Contents              []s3.Object
		IsTruncated           bool
		NextContinuationToken string
	}
	query := r.URL.Query()
	prefix := query.Get("prefix")
	after := max(prefix, cmp.Or(query.Get("continuation-token"), query.Get("start-after")))
	for n := sort.Search(s.count(), func(n int) bool { return s.name(n) > after }); n < s.count(); n++ {
		name := s.name(n)
		if !strings.HasPrefix(name, prefix) {
			break
		} else if page.IsTruncated = len(page.Contents) == 1000; page.IsTruncated {
			break
		}
		page.Contents, page.NextContinuationToken = append(page.Contents, s3.Object{Name: name, Size: int64(len(s.objects[name]))}), name
	}
	xml.NewEncoder(w).Encode(page)
}

// commands calls measure for each command, with a function that runs it.
func (y *year) commands(b *testing.B, location []string, measure func(b *testing.B, run func())) {
	key := testenv.WriteFile(b, b.TempDir()+"/backup.key", y.identity, 0o600)
	for _, c := range []struct {
		name    string
		args    []string
		segment int
	}{
		{"list", []string{"list"}, inYear - 1},
		{"restore", []string{"restore", "--to-dir", "out"}, inYear - 1},
		{"restore-at", []string{"restore", "--to-dir", "out", "--at", y.timeOf(oldSegment + 1).Format(time.RFC3339)}, oldSegment},
	} {
		b.Run(c.name, func(b *testing.B) {
			b.Chdir(b.TempDir())
			measure(b, func() {
				var out bytes.Buffer
				code := cli.Main(append(append([]string{"backup"}, c.args...), append(location, "-i", key)...), nil, &out, &out)
				if code != 0 || !strings.Contains(out.String(), fmt.Sprintf(" %d ", revisionOf(c.segment))) {
					b.Fatalf("exit code %d, want revision %d:\n%s", code, revisionOf(c.segment), &out)
				}
			})
		})
	}
}

// BenchmarkYearInS3 reads a location with a year of history. A restore starts when it begins to download its snapshot.
func BenchmarkYearInS3(b *testing.B) {
	s, dir := &yearInS3{year: newYear(b)}, b.TempDir()
	server := httptest.NewTLSServer(s)
	defer server.Close()
	b.Setenv("AWS_CONFIG_FILE", os.DevNull)
	s.commands(b, []string{server.URL + "/backups",
		"--s3-ca", testenv.WriteFile(b, dir+"/ca", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600),
		"--s3-credentials", testenv.WriteFile(b, dir+"/key", s3.Credentials{ID: "a", Secret: "b"}.Text(), 0o600),
	}, func(b *testing.B, run func()) {
		for b.Loop() {
			start := time.Now()
			run()
			if at := s.download.Swap(nil); at != nil {
				b.ReportMetric(at.Sub(start).Seconds(), "s-to-start")
			}
			b.ReportMetric(float64(s.requests.Swap(0)), "requests")
			b.ReportMetric(float64(s.pages.Swap(0)), "pages")
		}
	})
}

// BenchmarkYearInADirectory needs minutes to create and remove four million hard links.
func BenchmarkYearInADirectory(b *testing.B) {
	y, dir, empty := newYear(b), b.TempDir(), ""
	for name, data := range y.objects {
		testenv.Check(b, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700), os.WriteFile(filepath.Join(dir, name), data, 0o600))
	}
	for n := range y.count() {
		if n%30000 == 0 { // a file has a limited number of links
			empty = testenv.WriteFile(b, b.TempDir()+"/empty", "", 0o600)
		}
		if name := y.name(n); y.objects[name] == nil {
			testenv.Check(b, os.Link(empty, filepath.Join(dir, name)))
		}
	}
	y.commands(b, []string{dir}, func(b *testing.B, run func()) {
		for b.Loop() {
			run()
		}
	})
}

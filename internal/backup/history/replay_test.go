package history_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"go.etcd.io/bbolt"
	clientv3 "go.etcd.io/etcd/client/v3"

	"quorate.dev/quorate/internal/backup/history"
	"quorate.dev/quorate/internal/util/testenv"
)

// holding returns the path of the segment that holds a revision.
func holding(dir string, revision int64) string {
	all := testenv.Must(history.List(dir))
	return filepath.Join(dir, all[slices.IndexFunc(all, func(s history.Segment) bool { return s.Last >= revision })].Name())
}

func TestDamagedAndMissingSegments(t *testing.T) {
	r := startRecording(t)
	var revisions []int64
	for range 3 {
		revisions = append(revisions, r.put("a", noise(2000)))
		caughtUp(t, r.config.Dir)
	}
	r.stop()
	for name, tc := range map[string]struct {
		damage func(path string, data []byte) error
		why    string
	}{
		"truncated": {func(p string, data []byte) error { return os.WriteFile(p, data[:len(data)-1], 0o600) }, "it is truncated"},
		"empty":     {func(p string, _ []byte) error { return os.WriteFile(p, nil, 0o600) }, "it is truncated"},
		"one bit":   {func(p string, data []byte) error { data[len(data)/2] ^= 1; return os.WriteFile(p, data, 0o600) }, "is unreadable"},
		"missing":   {func(p string, _ []byte) error { return os.Remove(p) }, "no snapshot"},
		"misnamed": {func(p string, _ []byte) error {
			return os.WriteFile(p, testenv.Must(os.ReadFile(holding(r.config.Dir, revisions[0]))), 0o600)
		}, "does not match its name"},
	} {
		t.Run(name, func(t *testing.T) {
			dir, bases, end := t.TempDir(), []history.Base{r.first}, history.Point{Revision: revisions[2]}
			testenv.Check(t, os.CopyFS(dir, os.DirFS(r.config.Dir)))
			path := holding(dir, revisions[1])
			testenv.Check(t, tc.damage(path, testenv.Must(os.ReadFile(path))))
			refused(t, catalogOf(bases, dir), end, tc.why)
			replayed(t, catalogOf(bases, dir), history.Point{Revision: revisions[0]})
			file, result, err := replay(t, catalogOf(bases, dir, r.config.Dir), end)
			if testenv.Check(t, err); name != "missing" && len(result.Warnings) != 1 {
				t.Errorf("got the warnings %q", result.Warnings)
			}
			same(t, "the replay with another member's copy", fileState(file), r.state(0))
		})
	}
}

// Two clusters with the same ID and the same revisions stand for members whose data differs.
func TestForeignDataIsRefused(t *testing.T) {
	r := startRecording(t)
	r.put("a", "1")
	r.put("a", "2")
	caughtUp(t, r.config.Dir)
	r.stop()
	r.kill()
	testenv.Check(t, os.RemoveAll(r.dir))
	r.start().ready()
	other := t.TempDir()
	twin := record(t, recorderOf(other, r.url))
	caughtUp(t, other)
	r.put("b", "1")
	foreign := r.base()
	r.put("b", "2")
	caughtUp(t, other)
	twin.stop()

	refused(t, catalogOf([]history.Base{r.first}, r.config.Dir, other), history.Point{}, "disagree about revision 2")
	for revision := int64(2); revision <= 3; revision++ {
		refused(t, catalogOf([]history.Base{foreign}, r.config.Dir), history.Point{Revision: revision}, "another cluster or timeline")
	}
	if _, result, err := replay(t, r.catalog(foreign), history.Point{}); err != nil || result.Base.Name != r.first.Name ||
		len(result.Warnings) != 1 {
		t.Errorf("with an older base that fits: %+v, %v", result, err)
	}
}

func TestBases(t *testing.T) {
	r := startRecording(t)
	r.put("a", "1")
	r.put("b", "1")
	newer := r.base()
	r.put("a", "2")
	caughtUp(t, r.config.Dir)
	newer.Revision-- // its file is newer than its description says
	same(t, "a replay from it", fileState(replayed(t, catalogOf([]history.Base{newer}, r.config.Dir), history.Point{})), r.state(0))
	same(t, "a replay to before it", fileState(replayed(t, r.catalog(newer), history.Point{Revision: 2})), r.state(2))

	gone := history.Base{Revision: 4, Open: func(context.Context, string) (string, error) { return "", errors.New("gone") }}
	same(t, "a replay from an older one", fileState(replayed(t, r.catalog(gone), history.Point{})), r.state(0))

	db := testenv.Must(bbolt.Open(r.first.Name, 0, nil))
	testenv.Check(t, db.Update(func(tx *bbolt.Tx) error {
		return tx.Bucket([]byte("meta")).Put([]byte("storageVersion"), []byte("3.8.0"))
	}))
	testenv.Check(t, db.Close())
	refused(t, r.catalog(), history.Point{}, `its storage version is "3.8.0"`)
}

func TestChanges(t *testing.T) {
	r := startRecording(t)
	r.put("/shop/a", "1")
	r.put("/other", "1")
	r.put("/shop/b", "2")
	testenv.Must(r.Delete(t.Context(), "/shop/", clientv3.WithPrefix()))
	caughtUp(t, r.config.Dir)
	var got []string
	match := func(key string) bool { return strings.HasPrefix(key, "/shop/") }
	note := func(c history.Change) error {
		got = append(got, fmt.Sprint(c.Revision, " ", c.Key, " ", string(c.Value), " ", c.Deleted, " ", c.Latest.IsZero()))
		return nil
	}
	testenv.Check(t, r.catalog().Ranges()[0].Changes(t.Context(), 2, match, note))
	same(t, "the list of changes", got, []string{"4 /shop/b 2 false false", "5 /shop/a  true false", "5 /shop/b  true false"})
}

func TestParsePoint(t *testing.T) {
	zone := testenv.Must(time.LoadLocation("Europe/Berlin"))
	now := time.Date(2026, 12, 26, 15, 0, 0, 0, zone)
	for text, want := range map[string]string{
		"14:05": "2026-12-26T13:05:00Z", "9:05:30": "2026-12-26T08:05:30Z", "23:50": "2026-12-25T22:50:00Z",
		"2026-12-26 14:05": "2026-12-26T13:05:00Z", "2026-07-01T14:05:06": "2026-07-01T12:05:06Z",
		"2026-12-26T13:05:00.5Z": "2026-12-26T13:05:00.5Z", "2026-12-26 14:05:00 +02:00": "2026-12-26T12:05:00Z",
		"2026-12-26 12:05 UTC": "2026-12-26T12:05:00Z", history.FormatTime(now): "2026-12-26T14:00:00Z",
		"10m ago": "2026-12-26T13:50:00Z", " 1 hour 5 minutes  ago": "2026-12-26T12:55:00Z", "2d ago": "2026-12-24T14:00:00Z",
		"48213": "revision 48213", "latest": "latest",
		"2026-12-26 15:01": "in the future", "-5m ago": "in the future",
		"2026-10-25 02:30": "clocks were changed", "2026-03-29 02:30": "clocks were changed",
		"": "neither", "0": "neither", "0905": "neither", "-3": "neither", "10m": "neither", "2026-12-26": "neither", "25:00": "neither",
		"1.5d ago": "neither", "Latest": "latest", "10 Minutes ago": "2026-12-26T13:50:00Z", "2:05pm": "2026-12-26T13:05:00Z",
		"13:05 UTC": "2026-12-26T13:05:00Z", "14:05z": "2026-12-25T14:05:00Z", "08:05-05:00": "2026-12-26T13:05:00Z",
		"2026-12-26t14:05:00+0100": "2026-12-26T13:05:00Z", "2026-12-26 14:05:00+01": "2026-12-26T13:05:00Z",
		"Sat, 26 Dec 2026 08:05:00 -0500": "2026-12-26T13:05:00Z", "Sat Dec 26 13:05:00 UTC 2026": "2026-12-26T13:05:00Z",
		"Sat Dec  5 02:05:00 PM CET 2026": "2026-12-05T13:05:00Z", "2026-12-26 13:05:00.5 +0000 UTC": "2026-12-26T13:05:00.5Z",
		"20261226T130500Z": "2026-12-26T13:05:00Z", "2026-10-25 02:30 CEST": "2026-10-25T00:30:00Z",
		"2026-12-26 08:05 EST": "EST is not that of this machine", "2026-12-26 08:05 +03": "2026-12-26T05:05:00Z",
		"Sat Dec 26 08:05:00 +03 2026": "+03 is not that of this machine",
	} {
		p, err := history.ParsePoint(text, now)
		got := p.String()
		if err != nil {
			got = err.Error()
		} else if !p.Time.IsZero() {
			got = p.Time.UTC().Format(time.RFC3339Nano)
		}
		if !strings.Contains(got, want) {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
}

package snapfile

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"quorate.dev/quorate/internal/client/etcd"
)

// maxTries is how many snapshots are read in search of an intact one.
const maxTries = 10

// NewestIntact returns the newest of some snapshots that open can verify. It is closed already, and nil if none was found.
func NewestIntact(ctx context.Context, all []etcd.Snapshot, open func(etcd.Snapshot) (*File, error)) *File {
	slices.SortStableFunc(all, func(a, b etcd.Snapshot) int { return b.Time.Compare(a.Time) })
	for _, s := range all[:min(len(all), maxTries)] {
		f, err := open(s)
		if f.Close(); err == nil && f.Problem == "" {
			return f
		} else if ctx.Err() != nil {
			break
		}
	}
	return nil
}

// Beside is NewestIntact for the other files in a file's directory that have its extension.
func Beside(ctx context.Context, file string) *File {
	entries, _ := os.ReadDir(filepath.Dir(file)) // it is only a suggestion
	var all []etcd.Snapshot
	for _, e := range entries {
		if st, err := e.Info(); err == nil && st.Mode().IsRegular() && e.Name() != filepath.Base(file) &&
			filepath.Ext(e.Name()) == filepath.Ext(file) && !isKeysTar(e.Name()) {
			all = append(all, etcd.Snapshot{Path: filepath.Join(filepath.Dir(file), e.Name()), Time: st.ModTime()})
		}
	}
	return NewestIntact(ctx, all, func(s etcd.Snapshot) (*File, error) { return Open(ctx, s.Path) })
}

// Offer suggests the result of NewestIntact or Beside in place of a damaged snapshot. It is "" for nil, and otherwise starts a line.
func (f *File) Offer() string {
	if f == nil {
		return ""
	}
	about := "written " + f.Time.Local().Format(time.DateTime)
	if f.Revision > 0 {
		about += fmt.Sprintf(", revision %d", f.Revision)
	}
	return fmt.Sprintf("\nthe newest intact snapshot that was found is %s (%s)", f.Name(), about)
}

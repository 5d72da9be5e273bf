// Package store keeps the objects of backups in a location: S3-compatible storage or a directory. It never deletes an object.
package store

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"quorate.dev/quorate/internal/client/s3"
	"quorate.dev/quorate/internal/util/localfile"
)

// Store is a location. Names are relative, with slashes. *s3.Client and Dir implement it.
type Store interface {
	// Put stores an object completely or not at all.
	Put(ctx context.Context, name string, data []byte) error
	// Get returns an object. The error is fs.ErrNotExist if there is none, and a localfile.TooLargeError above limit bytes.
	Get(ctx context.Context, name string, limit int64) ([]byte, error)
	// List returns all objects below a prefix that ends with a slash. Their names are untrusted.
	List(ctx context.Context, prefix string) ([]Object, error)
	// String returns the URL or path.
	String() string
}

// Object is an entry of a listing.
type Object = s3.Object

// Dir is a directory as a location. It must exist, so that nothing is written below the mount point of a missing file system.
type Dir string

func (d Dir) String() string { return string(d) }

func (d Dir) path(name string) (string, error) {
	if !filepath.IsLocal(name) {
		return "", fmt.Errorf("%q is not a name in %s", name, d)
	}
	if _, err := os.Stat(string(d)); err != nil {
		return "", fmt.Errorf("could not open the backup directory: %s", err.Error()) // not wrapped: that would mean a missing object
	}
	return filepath.Join(string(d), name), nil
}

// Put implements Store. Objects are encrypted or public, so everyone who can enter the directory may read them.
func (d Dir) Put(ctx context.Context, name string, data []byte) error {
	path, err := d.path(name)
	if err = errors.Join(err, ctx.Err()); err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	if err := localfile.Replace(path, data, 0o644); err != nil {
		return err
	}
	// After a power loss, a manifest must not exist without the parts that were written before it.
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return err
	}
	_ = dir.Sync() // some network file systems do not support it
	return dir.Close()
}

// Get implements Store.
func (d Dir) Get(ctx context.Context, name string, limit int64) ([]byte, error) {
	path, err := d.path(name)
	if err = errors.Join(err, ctx.Err()); err != nil {
		return nil, err
	}
	return localfile.Read(path, limit)
}

// List implements Store.
func (d Dir) List(ctx context.Context, prefix string) (all []Object, err error) {
	if _, err := d.path(prefix); err != nil {
		return nil, err
	}
	err = fs.WalkDir(os.DirFS(string(d)), strings.TrimSuffix(prefix, "/"), func(name string, e fs.DirEntry, err error) error {
		if err == nil && e.Type().IsRegular() && !strings.HasPrefix(e.Name(), ".") {
			var info fs.FileInfo
			if info, err = e.Info(); err == nil {
				all = append(all, Object{Name: name, Size: info.Size()})
			}
		}
		if errors.Is(err, fs.ErrNotExist) {
			err = nil
		}
		return errors.Join(err, ctx.Err())
	})
	return all, err
}

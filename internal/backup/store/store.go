// Package store keeps the objects of backups in a location: S3-compatible storage or a directory. It never deletes an object.
package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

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
	// ListRange is List for a part of those objects.
	ListRange(ctx context.Context, prefix string, only Range) ([]Object, error)
	// String returns the URL or path.
	String() string
}

// Object is an entry of a listing.
type Object = s3.Object

// Range restricts a listing.
type Range = s3.Range

// outages are S3's error codes that concern every object.
var outages = []string{"SlowDown", "ServiceUnavailable", "RequestTimeout", "RequestTimeTooSkewed", "ExpiredToken", "InvalidToken",
	"InvalidAccessKeyId", "SignatureDoesNotMatch", "NoSuchBucket"}

// Withheld reports whether an error of Get may concern that object alone, such as one in an archive storage class, or one whose
// server-side key is disabled. An error without a code is not the S3 server's own.
func Withheld(err error) bool {
	if e, is := errors.AsType[*s3.StatusError](err); is {
		return e.Code != "" && e.Status != http.StatusTooManyRequests && !slices.Contains(outages, e.Code)
	}
	return errors.Is(err, fs.ErrPermission) && errors.As(err, new(*fs.PathError)) || errors.Is(err, syscall.EIO)
}

// Dir is a directory as a location. It must exist.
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
	for sub := filepath.Dir(name); sub != "."; sub = filepath.Dir(sub) { // the recorder's umask allows only root
		if info, err := os.Stat(filepath.Join(string(d), sub)); err == nil && info.Mode().Perm() == 0o700 {
			_ = os.Chmod(filepath.Join(string(d), sub), info.Mode()|0o055) // some network file systems have fixed modes
		}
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
func (d Dir) List(ctx context.Context, prefix string) ([]Object, error) {
	return d.ListRange(ctx, prefix, Range{})
}

// ListRange implements Store. It does not sort, and looks only at the files in the range, because a directory may have millions.
func (d Dir) ListRange(ctx context.Context, prefix string, only Range) (all []Object, err error) {
	path, err := d.path(prefix)
	if err != nil {
		return nil, err
	}
	dir, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	defer dir.Close()
	for !only.Enough(all) {
		entries, err := dir.ReadDir(4096)
		if errors.Is(err, io.EOF) {
			break
		} else if err = errors.Join(err, ctx.Err()); err != nil {
			return nil, err
		}
		for _, e := range entries {
			switch name := prefix + e.Name(); {
			case e.IsDir():
				below, err := d.ListRange(ctx, name+"/", only)
				if err != nil {
					return nil, err
				}
				all = append(all, below...)
			case only.Has(name) && e.Type().IsRegular() && !strings.HasPrefix(e.Name(), "."):
				if info, err := e.Info(); err == nil {
					all = append(all, Object{Name: name, Size: info.Size()})
				} else if !errors.Is(err, fs.ErrNotExist) {
					return nil, err
				}
			}
		}
	}
	return all, nil
}

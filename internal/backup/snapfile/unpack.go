package snapfile

import (
	"archive/tar"
	"archive/zip"
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/klauspost/compress/zstd"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/util/plain"
)

// maxLayers bounds nesting, because an archive can contain itself.
const maxLayers = 6

// entry is a file at some depth of what was given.
type entry struct {
	name   string   // its path in the innermost archive; "" outside any
	layers []string // the formats around it, outermost first
	time   time.Time
	size   int64 // 0 if unknown
}

// in returns the entry for what this one contains.
func (e entry) in(layer, name string, modified time.Time, size int64) entry {
	if modified.Unix() <= 0 {
		modified = e.time
	}
	return entry{cmp.Or(name, e.name), append(slices.Clip(e.layers), layer), modified.UTC(), size}
}

// unpacker reads a file once, and writes the first database in it to Plain.
type unpacker struct {
	*File
	ctx        context.Context
	databases  []string
	unreadable error // for the first entry in a format that quorate does not read
	packed     packedKeys
}

func (f *File) unpack(ctx context.Context, in *os.File) error {
	u := &unpacker{File: f, ctx: ctx, packed: packedKeys{}}
	if err := u.read(in, entry{time: f.Time, size: f.Size}); err != nil {
		return err
	}
	switch n := len(u.databases); {
	case n > 1:
		return etcd.RefusedError{Why: fmt.Sprintf("%s contains %d databases: %s", f.Name(), n, strings.Join(u.databases, ", ")),
			Next: "extract the one that you want, and name that file"}
	case n == 0:
		return cmp.Or(u.unreadable, error(etcd.DamagedError("it contains no etcd snapshot or database")))
	}
	var err error
	f.keys, err = u.packed.archive()
	return err
}

// leftover matches the other databases in a data directory: those from the leader or from a defragmentation.
var leftover = regexp.MustCompile(`(^|/)snap/([0-9a-f]{16}\.snap\.db|db\.tmp.*|tmp\d+)$`)

// read handles one entry, whatever it is.
func (u *unpacker) read(from io.Reader, e entry) error {
	r := bufio.NewReaderSize(contextReader{u.ctx, from}, 64<<10)
	head, err := r.Peek(headSize)
	if err != nil && err != io.EOF {
		return err
	}
	switch kind := formatOf(head); {
	case len(e.layers) > maxLayers || leftover.MatchString(e.name):
		return nil
	case kind.decompress != nil:
		return u.blame(kind.name, e, u.decompress(kind, r, e))
	case u.packed.wants(e.name, head) && kind.name != database:
		return u.packed.add(e.name, r)
	case kind.name == tarArchive:
		return u.blame(kind.name, e, u.untar(r, e))
	case kind.name == zipArchive:
		return u.blame(kind.name, e, u.unzip(from, r, e))
	case kind.name == database:
		if u.databases = append(u.databases, plain.Line(e.name)); len(u.databases) > 1 {
			return nil
		}
		u.Entry, u.Packed, u.Time = plain.Line(e.name), strings.Join(e.layers, ", "), e.time
		u.Plain, err = u.store(e.size, func(w io.Writer) error { _, err := io.Copy(w, r); return err })
		return err
	case kind.advice != "" && u.unreadable == nil:
		u.unreadable = u.refuse(e, "is in the "+kind.name+" format, which quorate does not read", kind.advice)
	}
	return nil
}

func (u *unpacker) refuse(e entry, why, advice string) error {
	name := u.Name()
	if e.name != "" {
		name = plain.Line(e.name) + " in " + name
	}
	return etcd.RefusedError{Why: name + " " + why, Next: advice + ", and name the result"}
}

// blame turns a decoder's error into damage. Errors of the disk and cancellation say nothing about the file.
func (u *unpacker) blame(layer string, e entry, err error) error {
	what := "its " + layer + " data"
	if e.name != "" {
		what = "the " + layer + " data of " + plain.Line(e.name)
	}
	switch {
	case err == nil, errors.As(err, new(*os.PathError)), errors.As(err, new(etcd.RefusedError)), errors.As(err, new(etcd.DamagedError)):
		return err
	case u.ctx.Err() != nil:
		return u.ctx.Err()
	case errors.Is(err, zstd.ErrWindowSizeExceeded):
		return u.refuse(e, "is damaged, or needs more than 512 MiB of memory to decompress", "unpack it with zstd -d --long=31")
	case errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF):
		return etcd.DamagedError(what + " ends early: it is truncated or damaged")
	}
	return etcd.DamagedError(fmt.Sprintf("%s is damaged (%s)", what, plain.Line(err.Error())))
}

func (u *unpacker) decompress(kind format, r io.Reader, e entry) error {
	out, err := kind.decompress(r)
	if err != nil {
		return err
	}
	defer out.Close()
	return u.readAll(out, e.in(kind.name, "", time.Time{}, 0))
}

// readAll is read for a stream whose checksum is verified at its end.
func (u *unpacker) readAll(r io.Reader, e entry) error {
	source := &firstError{Reader: contextReader{u.ctx, r}}
	err := u.read(source, e)
	if err == nil {
		_, err = io.Copy(io.Discard, source)
	}
	return cmp.Or(source.err, err) // an inner layer is not to blame for this one's errors
}

func (u *unpacker) untar(r io.Reader, e entry) error {
	for in := tar.NewReader(r); ; {
		h, err := in.Next()
		if err == io.EOF {
			return nil
		}
		if err == nil && h.FileInfo().Mode().IsRegular() {
			err = u.readAll(in, e.in(tarArchive, h.Name, h.ModTime, h.Size))
		}
		if err != nil {
			return err
		}
	}
}

// unzip reads a zip archive. Its index is at the end, so one inside another format is stored first.
func (u *unpacker) unzip(from, buffered io.Reader, e entry) (err error) {
	var name string
	if file, is := from.(*os.File); is {
		name = file.Name()
	} else if name, err = u.store(e.size, func(w io.Writer) error { _, err := io.Copy(w, buffered); return err }); err != nil {
		return err
	} else {
		defer os.Remove(name)
	}
	in, err := zip.OpenReader(name)
	if err != nil {
		return err
	}
	defer in.Close()
	for _, file := range in.File {
		inner := e.in(zipArchive, file.Name, file.Modified, int64(file.UncompressedSize64))
		r, err := file.Open()
		switch encrypted := file.Flags&1 != 0; {
		case encrypted || errors.Is(err, zip.ErrAlgorithm):
			u.unreadable = cmp.Or(u.unreadable, u.refuse(inner, "is encrypted, or compressed with a method that quorate does not read",
				"unpack it with unzip or 7z x"))
			continue
		case err != nil:
			return err
		}
		err = u.readAll(r, inner)
		if r.Close(); err != nil {
			return err
		}
	}
	return nil
}

type contextReader struct {
	ctx context.Context
	io.Reader
}

func (r contextReader) Read(p []byte) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	return r.Reader.Read(p)
}

// firstError remembers how a reader ended, and does not use it after that.
type firstError struct {
	io.Reader
	err   error // other than io.EOF
	ended bool
}

func (r *firstError) Read(p []byte) (n int, err error) {
	if r.ended {
		return 0, cmp.Or(r.err, io.EOF)
	}
	n, err = r.Reader.Read(p)
	if r.ended = err != nil; err != io.EOF {
		r.err = err
	}
	return n, err
}

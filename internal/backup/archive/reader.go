package archive

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"

	"filippo.io/age"
	"github.com/klauspost/compress/zstd"

	"quorate.dev/quorate/internal/backup/store"
	"quorate.dev/quorate/internal/util/localfile"
	"quorate.dev/quorate/internal/util/plain"
)

// InvalidError means that an archive cannot be used: it is damaged, not authentic, or unavailable. A location that does not respond
// is never one.
type InvalidError struct {
	Name   string `json:"name"`
	Reason string `json:"reason"`
	// Unavailable means that the archive may be intact, but the location does not return it, or the private key does not fit.
	Unavailable bool `json:"unavailable,omitempty"`
	cause       error
}

func (e *InvalidError) Error() string { return e.Name + ": " + e.Reason }
func (e *InvalidError) Unwrap() error { return e.cause }

// Invalid returns an InvalidError. The arguments may be untrusted.
func Invalid(name, format string, args ...any) *InvalidError {
	return &InvalidError{Name: plain.Line(name), Reason: plain.Line(fmt.Sprintf(format, args...))}
}

// Unavailable returns an InvalidError for what could not be read.
func Unavailable(name, what string, cause error) *InvalidError {
	e := Invalid(name, "%s: %v", what, cause)
	e.Unavailable, e.cause = true, cause
	return e
}

// WrongKeyError means that an archive is encrypted to none of the given private keys.
type WrongKeyError struct {
	Name       string
	Recipients []string
}

func (e *WrongKeyError) Error() string { return e.Of(e.Name).Error() }

// Of returns the same error as an InvalidError, for any archive with these recipients.
func (e *WrongKeyError) Of(name string) *InvalidError {
	invalid := Invalid(name, "wrong private key: it is encrypted to %s", strings.Join(e.Recipients, ", "))
	invalid.Unavailable = true
	return invalid
}

const (
	maxManifest = 4 << 20
	maxPart     = 2 * partSize
	// readAhead is how many parts are downloaded at a time.
	readAhead = 4
)

// ReadManifest returns the manifest of an archive, after verifying its signature.
func ReadManifest(ctx context.Context, from store.Store, name string) (Signed, error) {
	text, err := get(ctx, from, name, "its manifest", name+ManifestSuffix, maxManifest)
	if err != nil {
		return Signed{}, err
	}
	s, err := unseal(name, text)
	if err != nil {
		return Signed{}, Invalid(name, "%v", err)
	}
	return s, nil
}

func get(ctx context.Context, from store.Store, name, what, object string, limit int64) ([]byte, error) {
	data, err := from.Get(ctx, object, limit)
	_, large := errors.AsType[localfile.TooLargeError](err)
	_, irregular := errors.AsType[localfile.IrregularError](err)
	switch {
	case errors.Is(err, fs.ErrNotExist) || irregular:
		return nil, Invalid(name, "%s is missing", what)
	case large:
		return nil, Invalid(name, "%s is larger than %d bytes", what, limit)
	case store.Withheld(err):
		return nil, Unavailable(name, what+" could not be read", err)
	case err != nil:
		return nil, fmt.Errorf("could not read %s: %w", object, err)
	}
	return data, nil
}

// part returns a part that matches the manifest.
func (m Manifest) part(ctx context.Context, from store.Store, i int) ([]byte, error) {
	what, want := fmt.Sprintf("part %d of %d", i+1, len(m.Parts)), m.Parts[i]
	data, err := get(ctx, from, m.Name, what, m.PartName(i), min(max(want.Size, 0), maxPart))
	if err != nil {
		return nil, err
	}
	switch sum := digest(data); {
	case sum == want.SHA256:
		return data, nil
	case slices.ContainsFunc(m.Parts, func(p Part) bool { return p.SHA256 == sum }):
		return nil, Invalid(m.Name, "%s was swapped with another part", what)
	case int64(len(data)) < want.Size:
		return nil, Invalid(m.Name, "%s is truncated: it has %d of %d bytes", what, len(data), want.Size)
	}
	return nil, Invalid(m.Name, "%s was altered: its SHA-256 differs from the signed one", what)
}

// Extract writes the plain content of an archive. It decrypts each part only after comparing it with the manifest.
func (m Manifest) Extract(ctx context.Context, from store.Store, identities []age.Identity, to io.Writer) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	decompressor, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(8*window))
	if err != nil {
		return err
	}
	defer decompressor.Close()
	type download struct {
		data []byte
		err  error
	}
	var downloads []chan download
	out := &countingWriter{to: to}
	for i := range m.Parts {
		for next := len(downloads); next < min(i+readAhead, len(m.Parts)); next++ {
			done := make(chan download, 1)
			downloads = append(downloads, done)
			go func() {
				data, err := m.part(ctx, from, next)
				done <- download{data, err}
			}()
		}
		got := <-downloads[i]
		if got.err != nil {
			return got.err
		}
		compressed, err := age.Decrypt(bytes.NewReader(got.data), identities...)
		if _, wrong := errors.AsType[*age.NoIdentityMatchError](err); wrong {
			return &WrongKeyError{m.Name, m.Recipients}
		}
		if err == nil {
			err = decompressor.Reset(compressed)
		}
		if err == nil {
			_, err = io.Copy(out, io.LimitReader(decompressor, m.Size-out.size+1))
		}
		if out.err != nil {
			return out.err
		} else if err != nil {
			return Invalid(m.Name, "part %d cannot be decoded: %v", i+1, err)
		}
	}
	if out.size != m.Size {
		return Invalid(m.Name, "its content does not have the signed size of %d bytes", m.Size)
	}
	return nil
}

// countingWriter keeps its error, so that a full disk is not mistaken for a damaged archive.
type countingWriter struct {
	to   io.Writer
	size int64
	err  error
}

func (w *countingWriter) Write(p []byte) (n int, err error) {
	n, w.err = w.to.Write(p)
	w.size += int64(n)
	return n, w.err
}

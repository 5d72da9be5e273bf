package host

import (
	"context"
	"crypto/sha256"
	_ "embed"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"sync/atomic"

	"quorate.dev/quorate/internal/util/limits"
)

//go:embed upload.sh
var uploadScript string

// exitWrongDigest is the exit status with which upload.sh rejects the file that it has received.
const exitWrongDigest = 65

// Upload streams a large file, with one round trip to see what the host has, and one to send the rest. An interrupted upload leaves
// <path>.partial, from which the next one resumes if it is a prefix of the file. Concurrent uploads to one path corrupt each other, and
// fail.
func (h *sshHost) Upload(ctx context.Context, from Blob, path string) (int64, error) {
	what := "upload " + path
	fail := func(err error) (int64, error) { return 0, Errorf(h.cfg.Name, "%s: %w", what, err) }
	if err := checkPath(path); err != nil {
		return fail(err)
	}
	f, err := os.Open(from.Path)
	if err != nil {
		return fail(err)
	}
	defer f.Close()
	if st, err := f.Stat(); err != nil || st.Size() != from.Size {
		return fail(fmt.Errorf("%s no longer has %d bytes: fetch it again (%v)", from.Path, from.Size, err))
	}
	mode, owner := fmt.Sprintf("%04o", File{Mode: from.Mode}.Perm()), quote(File{Owner: h.cfg.test.owner}.owner())
	there, err := h.script(ctx, what, Safe+uploadScript+fmt.Sprintf("frame there; upload_state %s %d %s %s %s; frame_end\n",
		quote(path), from.Size, quote(from.SHA256), mode, owner), nil, nil)
	if err != nil {
		return 0, err
	}
	reply := strings.Fields(there.Text("there"))
	if len(reply) == 1 && reply[0] == "done" {
		return 0, nil
	}
	if len(reply) == 0 {
		return fail(errors.New("the host did not report the file's state"))
	}
	start, err := resumeAt(f, from.Size, reply[1:])
	if err != nil {
		return fail(err)
	}
	fresh := "yes"
	if start > 0 {
		fresh = "no"
	}
	packed := pack(&watched{f, start, func(done int64) { limits.Progressed(ctx); ReportProgress(ctx, done, from.Size) }}, reply[0])
	defer packed.Close()
	sent := &counter{Reader: packed}
	_, err = h.script(ctx, what, Safe+uploadScript+fmt.Sprintf("frame taken; receive %s %s %s %s %s %s; frame_end\n",
		quote(path), fresh, quote(from.SHA256), mode, owner, reply[0]), sent, &liveOutput{frames: NewFrames(), stream: true})
	var exit *ExitError
	switch {
	case errors.As(err, &exit) && exit.Code == exitWrongDigest:
		return sent.n.Load(), fmt.Errorf("%w: check that %s still matches its digest, then run it again", exit, from.Path)
	case errors.As(err, &exit):
		return sent.n.Load(), fmt.Errorf("%w%s", exit, hint(exit.Stderr))
	}
	return sent.n.Load(), err
}

// resumeAt positions f at the end of the host's partial file, given as size and digest, if that is a prefix of f. Otherwise it leaves f
// at the start.
func resumeAt(f *os.File, size int64, partial []string) (int64, error) {
	if len(partial) != 2 {
		return 0, nil
	}
	n, err := strconv.ParseInt(partial[0], 10, 64)
	if err != nil || n > size {
		return 0, nil
	}
	sum := sha256.New()
	if _, err := io.CopyN(sum, f, n); err != nil {
		return 0, err
	}
	if hex.EncodeToString(sum.Sum(nil)) == partial[1] {
		return n, nil
	}
	_, err = f.Seek(0, io.SeekStart)
	return 0, err
}

type progressKey struct{}

// WithProgress returns a context in which long transfers, such as an Upload, report their progress in bytes to tell. It is called often,
// and from other goroutines.
func WithProgress(ctx context.Context, tell func(done, total int64)) context.Context {
	return context.WithValue(ctx, progressKey{}, tell)
}

// ReportProgress calls the function of WithProgress, if there is one.
func ReportProgress(ctx context.Context, done, total int64) {
	if tell, _ := ctx.Value(progressKey{}).(func(done, total int64)); tell != nil {
		tell(done, total)
	}
}

// watched is a reader that reports its position.
type watched struct {
	io.Reader
	at   int64
	tell func(int64)
}

func (w *watched) Read(p []byte) (int, error) {
	n, err := w.Reader.Read(p)
	w.at += int64(n)
	w.tell(w.at)
	return n, err
}

// counter counts the bytes that are read.
type counter struct {
	io.Reader
	n atomic.Int64
}

func (c *counter) Read(p []byte) (int, error) {
	n, err := c.Reader.Read(p)
	c.n.Add(int64(n))
	return n, err
}

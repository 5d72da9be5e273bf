package host

import (
	"bufio"
	"errors"
	"io"
	"time"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
)

// An upload begins with the fastest compression. If its first trialSize bytes take slowTrial or longer, the link is the bottleneck, and
// the rest is compressed better. Both zstd and gzip decompress one stream after another.
const (
	trialSize = 4 << 20
	slowTrial = time.Second
)

// pack compresses an upload for the host's decompressor: zstd or gzip.
func pack(r io.Reader, with string) io.ReadCloser {
	out, in := io.Pipe()
	go func() {
		begun := time.Now()
		n, err := compress(in, io.LimitReader(r, trialSize), with, false)
		if err == nil && n == trialSize {
			_, err = compress(in, r, with, time.Since(begun) >= slowTrial)
		}
		in.CloseWithError(err)
	}()
	return out
}

// compress writes one complete stream, and returns the size of its input.
func compress(to io.Writer, from io.Reader, with string, thorough bool) (n int64, err error) {
	zstdLevel, gzipLevel := zstd.SpeedFastest, gzip.BestSpeed
	if thorough {
		zstdLevel = zstd.SpeedBetterCompression
		gzipLevel = 7
	}

	var w io.WriteCloser
	buffered := bufio.NewWriterSize(to, 256<<10) // gzip makes tiny writes, and each would become a packet
	if with == "zstd" {
		w, err = zstd.NewWriter(buffered, zstd.WithEncoderLevel(zstdLevel), zstd.WithEncoderConcurrency(2))
	} else {
		w, err = gzip.NewWriterLevel(buffered, gzipLevel)
	}
	if err != nil {
		return 0, err
	}

	n, err = io.Copy(plainWriter{w}, from)
	return n, errors.Join(err, w.Close(), buffered.Flush())
}

package host

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"time"

	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/wait"
)

// DownloadPart is how many bytes of a file Download reads with one command.
const DownloadPart = 16 << 20

// Download copies a file of any size from a host. It continues after a lost connection, and fails if the file changes.
func Download(ctx context.Context, h Host, file string, to io.Writer) error {
	output, err := Output(ctx, h, Script{What: "read " + file, Text: `wc -c <"$1" && sha256sum <"$1"`, Args: []string{file},
		Data: []string{file}})
	if err != nil {
		return err
	}
	var size int64
	var want string
	if _, err := fmt.Sscan(output, &size, &want); err != nil {
		return fmt.Errorf("read size and digest of %s: %w", file, err)
	}
	sum := sha256.New()
	for n := int64(0); n*DownloadPart < size; n++ {
		a, err := downloadPart(ctx, h, file, n)
		if err != nil {
			return err
		}
		packed, _ := a.Part("piece")
		r, err := gzip.NewReader(bytes.NewReader(packed))
		if err == nil {
			_, err = io.CopyN(io.MultiWriter(to, sum), r, min(DownloadPart, size-n*DownloadPart))
		}
		if err != nil {
			return fmt.Errorf("copy %s: %w", file, err)
		}
		limits.Progressed(ctx)
		ReportProgress(ctx, min((n+1)*DownloadPart, size), size)
	}
	if hex.EncodeToString(sum.Sum(nil)) != want {
		return fmt.Errorf("%s changed while it was being read", file)
	}
	return nil
}

// reconnectEvery is the pause between attempts to continue a download.
const reconnectEvery = 2 * time.Second

func downloadPart(ctx context.Context, h Host, file string, n int64) (Reply, error) {
	script := Script{What: "read " + file, Secret: true, Args: []string{file, fmt.Sprint(DownloadPart), fmt.Sprint(n)}, Bytes: DownloadPart,
		Text: `frame piece; dd if="$1" bs="$2" skip="$3" count=1 2>/dev/null | gzip -1; frame_end` + "\n"}
	reply, err := Query(ctx, h, script)

	for lost := limits.Now(); errors.Is(err, ErrUnreachable) && limits.Since(lost) < limits.Stretch(limits.Reconnect); {
		if !wait.Sleep(ctx, reconnectEvery) {
			break
		}
		reply, err = Query(ctx, h, script)
	}
	return reply, err
}

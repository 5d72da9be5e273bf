package host

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
)

// DownloadPart is how many bytes of a file Download reads with one command.
const DownloadPart = 16 << 20

// Download copies a file of any size from a host. It fails if the file changes during the transfer.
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
		a, err := Query(ctx, h, Script{What: "read " + file, Secret: true, Args: []string{file, fmt.Sprint(DownloadPart), fmt.Sprint(n)},
			Text:  `frame piece; dd if="$1" bs="$2" skip="$3" count=1 2>/dev/null | gzip -1; frame_end` + "\n",
			Bytes: DownloadPart})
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
	}
	if hex.EncodeToString(sum.Sum(nil)) != want {
		return fmt.Errorf("%s changed while it was being read", file)
	}
	return nil
}

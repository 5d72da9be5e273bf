package transfer

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"io"
	"os"
	"strconv"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/limits"
)

// piece is how much of a file is read at once.
const piece = 16 << 20

// relay copies a file from one host to another through this machine.
func relay(ctx context.Context, from, to host.Host, at string, f File) error {
	here, err := os.CreateTemp("", "quorate-")
	if err != nil {
		return err
	}
	defer os.Remove(here.Name())
	defer here.Close()
	sum := sha256.New()
	for n := int64(0); n*piece < f.Size; n++ {
		part, err := from.Run(ctx, host.Cmd{What: "read " + at, Args: []string{"dd", "if=" + at, "bs=" + strconv.Itoa(piece), "count=1",
			"skip=" + strconv.FormatInt(n, 10), "status=none"}})
		if err != nil {
			return err
		}
		limits.Progressed(ctx)
		if _, err := io.MultiWriter(here, sum).Write(part.Stdout); err != nil {
			return err
		}
	}
	if hex.EncodeToString(sum.Sum(nil)) != f.SHA256 {
		return host.Errorf(from.Name(), "%s changed while it was being read: apply again", at)
	}
	f.Path = here.Name()
	_, err = to.Upload(ctx, f.Blob, f.At)
	return err
}

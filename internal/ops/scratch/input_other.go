//go:build !linux

package scratch

import (
	"bytes"
	"io"
)

func input(text []byte) (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(text)), nil }

package host

import (
	"bytes"
	"io"
	"os"
	"os/exec"
	"testing"
	"testing/synctest"
	"time"

	"quorate.dev/quorate/internal/util/testenv"
)

// The content is the start of this test's binary. The clock is virtual, so the compression takes no time.
func TestUploadIsCompressedBetterOnASlowLink(t *testing.T) {
	binary := testenv.ReadFile(t, testenv.Must(os.Executable()))
	for _, with := range []string{"zstd", "gzip"} {
		for _, size := range []int{trialSize, 2 * trialSize} {
			content := binary[:size]
			fast, slow := packOverLink(t, content, with, 0), packOverLink(t, content, with, slowTrial)

			for _, packed := range [][]byte{fast, slow} {
				cmd := exec.Command(testenv.Binary(t, with), "-dc")
				cmd.Stdin = bytes.NewReader(packed)
				if !bytes.Equal(testenv.Run(t, cmd), content) {
					t.Errorf("%s has changed %d bytes", with, size)
				}
			}
			if isSmaller := len(slow) < len(fast); isSmaller != (size > trialSize) {
				t.Errorf("%s sends %d bytes as %d on a fast link, and as %d on a slow one", with, size, len(fast), len(slow))
			}
		}
	}
}

func packOverLink(t *testing.T, content []byte, with string, delay time.Duration) (packed []byte) {
	synctest.Test(t, func(t *testing.T) {
		r := pack(bytes.NewReader(content), with)
		time.Sleep(delay)
		packed = testenv.Must(io.ReadAll(r))
	})
	return packed
}

package archive_test

import (
	"io"
	"math/rand/v2"
	"runtime"
	"runtime/debug"
	"testing"
	"time"

	"quorate.dev/quorate/internal/backup/archive"
	"quorate.dev/quorate/internal/util/testenv"
)

// BenchmarkArchive writes 2 GiB to a directory and reads them back. Random data is the worst case for memory, and is what encrypted
// values look like.
func BenchmarkArchive(b *testing.B) {
	const size = 2 << 30
	defer debug.SetGCPercent(debug.SetGCPercent(100)) // the default, whatever GOGC says
	c, _ := cluster(b)
	var m archive.Manifest
	measure := func(name string, do func() error) {
		b.Run(name, func(b *testing.B) {
			b.SetBytes(size)
			peak := watchMemory()
			for b.Loop() {
				if err := do(); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(peak(), "peak-MiB")
		})
	}
	measure("write", func() (err error) {
		m, err = c.Writer(b, archive.Snapshot).Write(b.Context(), snapshot, io.LimitReader(rand.NewChaCha8([32]byte{}), size))
		return err
	})
	measure("read", func() error {
		return m.Extract(b.Context(), c.Store, testenv.Must(archive.ParseIdentity(c.Identity, nil)).Keys, io.Discard)
	})
}

// watchMemory samples what the Go runtime holds of the system's memory, until the returned function is called.
func watchMemory() (peakMiB func() float64) {
	debug.FreeOSMemory()
	result := make(chan float64)
	go func() {
		for peak := 0.0; ; {
			var s runtime.MemStats
			runtime.ReadMemStats(&s)
			peak = max(peak, float64(s.Sys-s.HeapReleased)/(1<<20))
			select {
			case result <- peak:
				return
			case <-time.After(10 * time.Millisecond):
			}
		}
	}()
	return func() float64 { return <-result }
}

package history_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"quorate.dev/quorate/internal/backup/history"
	"quorate.dev/quorate/internal/util/testenv"
)

// Each benchmark is one long run:
//
//	go test ./internal/backup/history -run '^$' -bench . -benchtime 1x -timeout 30m

// peakMiB is a process's highest resident memory.
func peakMiB(pid int) float64 {
	_, rest, _ := strings.Cut(string(testenv.Must(os.ReadFile(fmt.Sprintf("/proc/%d/status", pid)))), "VmHWM:")
	var kib float64
	testenv.Must(fmt.Sscan(rest, &kib))
	return kib / 1024
}

func cpuSeconds() float64 {
	var usage syscall.Rusage
	testenv.Must(0, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano()).Seconds()
}

// object is a value of which a quarter is random, so that it compresses to about that.
func object(size int) []byte {
	value := make([]byte, size)
	for i := range size / 4 {
		value[i] = byte(rand.Uint32())
	}
	return value
}

// benchmarkReplay replays updates of a base's keys from three members' copies of the history.
func benchmarkReplay(b *testing.B, keys, revisions int64, size int) {
	put := func(revision int64) *mvccpb.KeyValue {
		n := revision - 2
		return &mvccpb.KeyValue{Key: fmt.Appendf(nil, "/registry/pods/namespace-%d/deployment-5d9c7b6f4-%d", n%keys%50, n%keys),
			CreateRevision: n%keys + 2, ModRevision: revision, Version: n/keys + 1, Value: object(size)}
	}
	dir, base := b.TempDir(), filepath.Join(b.TempDir(), "base.db")
	testenv.Check(b, history.WriteBase(base, keys+1, put))
	testenv.Check(b, history.WriteSegments(dir, keys+2, keys+1+revisions, put))
	c := catalogOf([]history.Base{{Revision: keys + 1, Open: func(context.Context, string) (string, error) { return base, nil }}},
		dir, dir, dir)
	debug.FreeOSMemory()
	testenv.Check(b, os.WriteFile("/proc/self/clear_refs", []byte("5"), 0)) // resets the peak
	before := cpuSeconds()
	for b.Loop() {
		_, result, err := replay(b, c, history.Point{})
		if testenv.Check(b, err); int64(result.Keys) != keys || result.Revision != keys+1+revisions {
			b.Fatalf("got %+v", result)
		}
	}
	b.ReportMetric((cpuSeconds()-before)/float64(b.N), "cpu-s")
	b.ReportMetric(peakMiB(os.Getpid()), "peak-MiB")
	b.ReportMetric(float64(testenv.Must(os.Stat(base)).Size()>>20), "base-MiB")
}

func BenchmarkReplayMillionRevisions(b *testing.B) { benchmarkReplay(b, 50_000, 1_000_000, 1500) }

// The same keys with ten times the data.
func BenchmarkReplayMemory(b *testing.B) {
	b.Run("200MB", func(b *testing.B) { benchmarkReplay(b, 100_000, 10_000, 1800) })
	b.Run("2GB", func(b *testing.B) { benchmarkReplay(b, 100_000, 10_000, 20_000) })
}

// BenchmarkRecorderMemory makes a recorder catch up on 400 MB of incompressible values.
func BenchmarkRecorderMemory(b *testing.B) {
	m, dir := startEtcd(b), b.TempDir()
	first := record(b, recorderOf(dir, m.url))
	caughtUp(b, dir)
	first.stop()
	for i := range 5000 {
		size := 1500
		if i%10 == 0 {
			size = 800_000
		}
		m.put(fmt.Sprint("/registry/secrets/", i), noise(size))
	}
	for b.Loop() {
		p := spawnRecorder(b, dir, m.url, "HISTORY_TEST_EVERY=15s")
		if last := caughtUp(b, dir); last != 5001 || len(catalogOf(nil, dir).Ranges()) != 1 {
			b.Fatalf("it reached revision %d, or skipped some", last)
		}
		b.ReportMetric(peakMiB(p.cmd.Process.Pid), "peak-MiB")
		p.kill()
	}
}

// BenchmarkWriteLatency writes 200 times a second with fsync, for 72 s. Rounds with and without a recorder alternate as ABBA, so that
// a drift in the machine's speed affects both alike. Each recorder finishes a segment during its round, which is five times as often as
// on a host. "noise" is the ratio between the two halves of the rounds without a recorder: a ratio that is no further from 1 says nothing.
func BenchmarkWriteLatency(b *testing.B) {
	m := newMember(b, newest(b))
	m.flags = nil
	m.start().ready()
	round := func() (took []time.Duration) {
		tick := time.NewTicker(5 * time.Millisecond)
		defer tick.Stop()
		for end := time.Now().Add(3 * time.Second); (<-tick.C).Before(end); {
			key, value, start := fmt.Sprint("/registry/pods/", rand.IntN(1000)), string(object(1500)), time.Now()
			m.put(key, value)
			took = append(took, time.Since(start))
		}
		return took
	}
	round() // the database grows to its working size
	var with []time.Duration
	var without [2][]time.Duration
	for b.Loop() {
		for i := range 6 {
			without[i%2] = append(without[i%2], round()...)
			dir := b.TempDir()
			p := spawnRecorder(b, dir, m.url, "HISTORY_TEST_EVERY=2900ms")
			testenv.Until(b, patience, "the recorder", func() bool { return len(testenv.Must(history.List(dir))) > 0 })
			with = slices.Concat(with, round(), round())
			b.ReportMetric(peakMiB(p.cmd.Process.Pid), "recorder-MiB")
			p.kill()
			without[1-i%2] = append(without[1-i%2], round()...)
		}
	}
	for _, percentile := range []int{50, 99} {
		of := func(all []time.Duration) float64 {
			slices.Sort(all)
			return all[len(all)*percentile/100].Seconds() * 1000
		}
		baseline := of(slices.Concat(without[:]...))
		b.ReportMetric(baseline, fmt.Sprintf("p%d-ms-without", percentile))
		b.ReportMetric(of(with)/baseline, fmt.Sprintf("p%d-ratio", percentile))
		b.ReportMetric(of(without[0])/of(without[1]), fmt.Sprintf("p%d-noise", percentile))
	}
}

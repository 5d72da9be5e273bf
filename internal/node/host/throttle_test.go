package host

import (
	"crypto/rand"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"quorate.dev/quorate/internal/util/testenv"
)

// bottleneck is one direction of a link with an endless queue.
type bottleneck struct {
	rate  float64 // bytes per second
	delay time.Duration

	mu      sync.Mutex
	free    time.Time
	longest time.Duration // in the queue
}

// send returns when n bytes will arrive.
func (b *bottleneck) send(n int) time.Time {
	b.mu.Lock()
	defer b.mu.Unlock()
	if now := time.Now(); b.free.Before(now) {
		b.free = now
	}
	b.free = b.free.Add(time.Duration(float64(n) / b.rate * float64(time.Second)))
	b.longest = max(b.longest, time.Until(b.free))
	return b.free.Add(b.delay)
}

// Write takes a moment, as encryption does.
func (b *bottleneck) Write(p []byte) (int, error) {
	time.Sleep(time.Microsecond)
	b.send(len(p))
	return len(p), nil
}

func TestUploadsFillTheLinkButNotItsQueue(t *testing.T) {
	for name, c := range map[string]struct {
		mbit      float64
		roundTrip time.Duration
		uploads   int
		queue     time.Duration
		nagle     time.Duration // added to each round trip but the first
	}{
		"a VPN":                  {10, 100 * time.Millisecond, 1, 400 * time.Millisecond, 0},
		"four uploads on it":     {10, 100 * time.Millisecond, 4, 500 * time.Millisecond, 0},
		"a jump host with Nagle": {10, 100 * time.Millisecond, 1, 800 * time.Millisecond, 150 * time.Millisecond},
		"a phone":                {1, 300 * time.Millisecond, 1, 1500 * time.Millisecond, 0},
		"another continent":      {100, 200 * time.Millisecond, 1, 600 * time.Millisecond, 0},
		"the same data center":   {1000, time.Millisecond, 4, 400 * time.Millisecond, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const ideal = time.Minute
				link := &bottleneck{rate: c.mbit * 1e6 / 8, delay: c.roundTrip}
				var trips atomic.Int32
				roundTrip := func() {
					end := link.send(0)
					if trips.Add(1) > 1 {
						end = end.Add(c.nagle)
					}
					time.Sleep(time.Until(end))
				}
				each := int64(link.rate*ideal.Seconds()) / int64(c.uploads)

				begun := time.Now()
				Each(make([]struct{}, c.uploads), func(int, struct{}) {
					testenv.Must(io.CopyBuffer(link, throttled(io.LimitReader(unread{}, each), roundTrip), make([]byte, 32<<10)))
					roundTrip()
				})

				if took := time.Since(begun); took > ideal*11/10 || link.longest > c.queue {
					t.Errorf("it took %s instead of %s, with up to %s in the queue", took, ideal, link.longest)
				}
			})
		})
	}
}

// unread is an endless reader that leaves the buffer as it is.
type unread struct{}

func (unread) Read(p []byte) (int, error) { return len(p), nil }

// relay copies one direction of a connection through the link.
func (b *bottleneck) relay(from, to net.Conn) {
	type chunk struct {
		data []byte
		due  time.Time
	}
	queue := make(chan chunk, 1<<16)
	defer close(queue)
	go func() {
		defer to.Close()
		for c := range queue {
			time.Sleep(time.Until(c.due))
			_, _ = to.Write(c.data) // the other direction sees the error
		}
	}()

	for {
		data := make([]byte, 16<<10)
		n, err := from.Read(data)
		if err != nil {
			return
		}
		queue <- chunk{data[:n], b.send(n)}
	}
}

// BenchmarkQueryDuringUploads runs a script of 40 kB while four uploads share a link of 100 ms and 10 Mbit/s to a ProxyJump host.
func BenchmarkQueryDuringUploads(b *testing.B) {
	for _, uploads := range []int{1, 4} {
		b.Run(fmt.Sprint(uploads), func(b *testing.B) { queryDuringUploads(b, uploads) })
	}
}

func queryDuringUploads(b *testing.B, uploads int) {
	const total = 24 << 20
	size := total / uploads
	s := startSSHD(b)
	up := &bottleneck{rate: 10e6 / 8, delay: 50 * time.Millisecond}
	down := &bottleneck{rate: up.rate, delay: up.delay}
	far := testenv.Serve(b, "tcp", "127.0.0.1:0", func(c net.Conn) {
		server := testenv.Must(net.Dial("tcp", s.addr()))
		go down.relay(server, c)
		up.relay(c, server)
	})
	home(b, fmt.Sprintf("Host 127.0.0.1\nProxyJump way\nHost way\nHostName 127.0.0.1\nPort %d\nIdentityFile %s\nUserKnownHostsFile %s\n"+
		"HostKeyAlias [127.0.0.1]:%d\n", far.(*net.TCPAddr).Port, s.key, s.known, s.port))
	c := s.config(b)
	c.Bastions = &Bastions{}
	hosts := make([]*sshHost, uploads)
	Each(hosts, func(i int, _ *sshHost) { hosts[i] = mustConnect(b, c) })

	content := make([]byte, size)
	testenv.Must(rand.Read(content))
	blob := Blob{Path: s.write(b, "blob", string(content)), SHA256: Sum(content), Size: int64(size)}
	query := func() float64 {
		begun := time.Now()
		testenv.Must(Output(b.Context(), hosts[0], Script{Text: "true # " + strings.Repeat("x", 40_000)}))
		return time.Since(begun).Seconds()
	}

	for b.Loop() {
		idle := query()
		begun := time.Now()
		done := make(chan struct{})
		go func() {
			defer close(done)
			Each(hosts, func(_ int, h *sshHost) { testenv.Must(h.Upload(b.Context(), blob, b.TempDir()+"/copy")) })
		}()

		var times []float64
		for isDone := false; !isDone; {
			select {
			case <-done:
				isDone = true
			case <-time.After(time.Second):
				times = append(times, query())
			}
		}
		b.ReportMetric(idle, "s/idle-query")
		slices.Sort(times)
		b.ReportMetric(times[len(times)/2], "s/median-query")
		b.ReportMetric(slices.Max(times), "s/slowest-query")
		b.ReportMetric(total/time.Since(begun).Seconds()/up.rate, "of-link-rate")
	}
}

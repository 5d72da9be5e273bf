package host

import (
	"io"
	"math"
	"time"
)

// An upload that sends as fast as it can fills every queue on its way: the socket's, the jump host's and the router's. Everything else
// then waits behind megabytes, on whichever connection it travels. So an upload is sent in batches, of which at most two are under way.
// Their size follows the round-trip time: just enough to keep the link busy.
const (
	minBatch = 32 << 10
	maxBatch = 4 << 20
	// maxQueueing is how much longer than on an idle link a round trip may take. On a fast link it may take minTarget, because there the
	// delay comes from a busy host rather than from a queue.
	maxQueueing = 50 * time.Millisecond
	minTarget   = 100 * time.Millisecond
)

// throttle is a reader for the input of an upload.
type throttle struct {
	in        io.Reader
	roundTrip func() // returns once the host has received all that was read before

	batch, left int
	idle        time.Duration      // the shortest round trip
	floor       time.Duration      // how long a round trip has taken even with the smallest batch
	hasQueued   bool               // a round trip has been noticeably longer
	pending     chan time.Duration // receives the duration of the round trip that follows the previous batch
}

func throttled(in io.Reader, roundTrip func()) io.Reader {
	return &throttle{in: in, roundTrip: roundTrip, batch: 2 * minBatch}
}

func (t *throttle) Read(p []byte) (int, error) {
	if t.left == 0 {
		t.nextBatch()
	}
	n, err := t.in.Read(p[:min(len(p), t.left)])
	t.left -= n
	return n, err
}

func (t *throttle) nextBatch() {
	if t.pending != nil {
		t.adjust(<-t.pending)
	}

	pending, started := make(chan time.Duration, 1), make(chan struct{})
	go func() {
		begun := time.Now()
		close(started)
		t.roundTrip()
		pending <- time.Since(begun)
	}()
	<-started
	t.pending = pending
	t.left = t.batch
}

func (t *throttle) adjust(took time.Duration) {
	took = max(took, time.Microsecond)
	if t.idle == 0 || took < t.idle {
		t.idle = took
	}

	if t.batch == minBatch { // Nagle's algorithm on a jump host can add a round trip in each direction, however little is sent
		t.floor = max(t.floor, min(took, 3*t.idle))
	}

	// A round trip shows the effect of the batch before the last, so a full correction would oscillate.
	target := max(max(t.idle, t.floor)+maxQueueing, minTarget)
	change := min(max(math.Sqrt(float64(target)/float64(took)), 0.5), 2)
	t.hasQueued = t.hasQueued || took > t.idle+maxQueueing/4
	if !t.hasQueued { // on a long, fast link, that change would take many round trips to fill it
		change = max(change, 1.4)
	}
	t.batch = min(max(int(float64(t.batch)*change), minBatch), maxBatch)
}

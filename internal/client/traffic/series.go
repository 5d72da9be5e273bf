package traffic

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"quorate.dev/quorate/internal/util/seconds"
)

// Series is a sequence of requests that start at a fixed interval, whether or not earlier ones have ended.
type Series struct {
	Name   string
	Every  time.Duration
	Epoch  time.Time // what Send and Stats count from
	Serial bool      // Send waits for each response before the next request

	mu  sync.Mutex
	all []request
}

type request struct {
	call, end time.Duration
	err       error
}

// Add records a completed request.
func (s *Series) Add(call, end time.Duration, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all = append(s.all, request{call, end, err})
}

// Recorder is a Config.Record that fills two series.
func Recorder(reads, writes *Series) func(Op) {
	return func(op Op) {
		to := reads
		if op.Write {
			to = writes
		}
		to.Add(op.Call, op.Return, op.Err)
	}
}

// between returns the requests that started in a period, in order.
func (s *Series) between(from, to time.Duration) []request {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := slices.DeleteFunc(slices.Clone(s.all), func(r request) bool { return r.call < from || r.call > to })
	slices.SortFunc(out, func(a, b request) int { return cmp.Compare(a.call, b.call) })
	return out
}

// waits returns the intervals from each request's turn until it or a later one succeeded, latest first.
func (s *Series) waits(from, to time.Duration) (out [][2]time.Duration) {
	answer := to
	for _, r := range slices.Backward(s.between(from, to)) {
		if r.err == nil {
			out, answer = append(out, [2]time.Duration{r.call + s.Every, answer}), min(answer, r.end)
		}
	}
	return append(out, [2]time.Duration{from + s.Every, answer})
}

// Wait returns the longest time that a client which keeps retrying had to wait for a response.
func (s *Series) Wait(from, to time.Duration) (longest time.Duration) {
	for _, w := range s.waits(from, to) {
		longest = max(longest, w[1]-w[0])
	}
	return longest
}

// QuietPeriod is how long no request may fail for a period of failures to be over.
const QuietPeriod = 4 * time.Second

// LongestFailure returns the longest period in which at least some requests kept failing.
func (s *Series) LongestFailure(from, to time.Duration) (longest time.Duration) {
	first, last := from, from-2*QuietPeriod
	for _, r := range s.between(from, to) {
		if r.err == nil {
			continue
		}
		if r.call-last > QuietPeriod {
			first = r.call
		}
		last, longest = r.call, max(longest, r.call+s.Every-first)
	}
	return longest
}

// Lane is a summary of a series, for a timeline.
type Lane struct {
	Name     string               `json:"name"`
	Requests int                  `json:"requests"`
	Failed   []seconds.Seconds    `json:"failedAtSeconds"` // start times of the failed requests
	Waits    [][2]seconds.Seconds `json:"waitsSeconds"`    // start and end of each noticeable wait
}

// noticeable is the shortest wait that a lane shows.
const noticeable = 250 * time.Millisecond

// Lane summarizes the requests of a period, with times relative to its start.
func (s *Series) Lane(from, to time.Duration) Lane {
	l := Lane{Name: s.Name, Failed: []seconds.Seconds{}, Waits: [][2]seconds.Seconds{}}
	for _, r := range s.between(from, to) {
		if l.Requests++; r.err != nil {
			l.Failed = append(l.Failed, seconds.Seconds(r.call-from))
		}
	}
	for _, w := range slices.Backward(s.waits(from, to)) {
		begin, end := seconds.Seconds(w[0]-from), seconds.Seconds(w[1]-from)
		switch n := len(l.Waits); {
		case w[1]-w[0] < noticeable:
		case n > 0 && begin <= l.Waits[n-1][1]:
			l.Waits[n-1][1] = end
		default:
			l.Waits = append(l.Waits, [2]seconds.Seconds{begin, end})
		}
	}
	return l
}

package health

import "time"

// State is the health of a backend.
type State int

const (
	Unknown  State = iota // no response yet
	Ready                 // takes connections
	NotReady              // responds, but wants no new connections
	Gone                  // no TCP, TLS or HTTP response in time, or it refuses connections
	Barred                // must never be used: a learner, or a member of another cluster
)

func (s State) String() string {
	return [...]string{"unknown", "ready", "not ready", "gone", "barred"}[s]
}

// Mode is a backend's configured role.
type Mode int

const (
	Used    Mode = iota
	Leaving      // no new connections; its sessions are closed a few at a time
	Left         // no new connections; its sessions stay as long as it is up
)

// Settings holds the timing of one listener's health checks.
type Settings struct {
	Interval time.Duration // between two checks of one backend
	Timeout  time.Duration // a later response counts as none
	Grace    time.Duration // how long sessions stay on a backend that is NotReady
	CutOff   time.Duration // the same for one that alone has lost etcd
	ShedOver time.Duration // the period over which they are then closed
	// ResetDelay is the least time for which an unresponsive backend retains its sessions.
	ResetDelay time.Duration
}

const (
	// confirm is how long a check may be outstanding before a liveness check is sent on a new connection. A backend that has been
	// slow gets 1.5 times its latency, up to slowPace.
	confirm = 100 * time.Millisecond
	// settling is how long a check must be outstanding to count as ignored, while other backends respond to theirs.
	settling = 300 * time.Millisecond
	// hungAfter is the extra time, beyond Timeout, for a server whose host accepts connections to show a sign of life. It also
	// gets slowFactor times its worst recent latency on persistent connections, up to maxSlow, because a host that is short of
	// CPU responds ever more slowly.
	hungAfter  = 100 * time.Millisecond
	slowFactor = 4
	maxSlow    = 2 * time.Second
	// slowPace is the longest interval. A backend that responds more slowly than Interval is checked only as often as it responds,
	// so that checks do not add to its load.
	slowPace = time.Second
	// lag is how late this process may be. Beyond it, responses may be waiting to be read, so the delay is not counted.
	lag = 100 * time.Millisecond
	// rise is how many successful checks bring a backend back.
	rise = 2
	// fresh is the number of checks after which one uses a new connection.
	fresh = 20
	// hanging is the number of outstanding checks that is enough for one backend.
	hanging = 3
	// maxPending limits the outstanding checks of one backend.
	maxPending = 24
	// suspectEvery limits the rate of checks that failed client connections trigger.
	suspectEvery = 200 * time.Millisecond
	// shedEvery is the time between two batches of closed sessions.
	shedEvery = 100 * time.Millisecond
)

// Question is a health check to send.
type Question struct {
	ID      uint64
	Backend string
	Alive   bool // a liveness check, to which any running server responds
	Fresh   bool // over a new connection
}

// Result classifies the outcome of a check.
type Result int

const (
	OK          Result = iota
	NotOK              // it responded, but is not ready
	Bar                // the response disqualifies the backend
	Refused            // the connection was refused
	Broken             // the connection broke, or TLS failed
	Unreachable        // the network reports that the host is unreachable
	Silence            // no response in time
	OurFault           // the check could not be sent, which says nothing about the backend
)

// Answer is the result of a Question.
type Answer struct {
	Result Result
	Reason string
	// CutOff, with NotOK, means that only its etcd checks failed.
	CutOff bool
	// Self and Leader are an etcd member's ID and its leader's, if it reported them. They are empty for other backends.
	Self, Leader string
}

// Change records a change of a backend's state, for logs and the statistics page.
type Change struct {
	Backend  string
	From, To State
	Reason   string
	At       time.Time
}

// Do lists the actions that the caller must take.
type Do struct {
	Ask     []Question
	Changes []Change
	Reset   []string       // backends whose sessions to reset now
	Shed    map[string]int // by backend, n to close 1/n of its sessions now
}

// View is a backend's state, for the data plane and the statistics page.
type View struct {
	Name   string
	State  State
	Since  time.Time
	Reason string
	Held   string // why it stays in rotation despite failing checks
	Mode   Mode
	Known  bool // it has identified itself since it was last Gone
	CutOff bool // its latest response was that it has lost etcd
	Spared bool // it may only be paused, so its sessions have not been reset yet
	Votes  bool // it has served as a member of a cluster with a leader
}

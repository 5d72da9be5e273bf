// Package health decides which backends of a listener are in rotation. It is a pure state machine: it takes check
// results and the current time, and returns the checks to send and the actions to take.
//
// It guarantees the following:
//
//   - A backend on an unreachable host is Gone within Interval + Timeout. A backend that responds more slowly than
//     Interval is checked only as often as it responds.
//   - A backend whose host still accepts connections may be starved of CPU. It gets extra time in proportion to its
//     recent latency, and any data from it counts as a sign of life.
//   - A backend is removed only if another one has passed a check since. The last backend therefore stays in rotation,
//     and a local network failure or a stall of this process removes none.
//   - A backend that refuses new connections may be shutting down gracefully, so its open connections are closed like
//     those of a backend that is not ready.
//   - A backend whose /readyz hangs but which responds on another path is NotReady, and retains its connections for the
//     grace period.
//   - A backend that has lost etcd while all others are healthy retains them only for CutOff. During an election, all
//     backends would have lost etcd.
//   - After slow checks, a stall of this process, lost packets or a false alarm, a backend leaves the rotation as soon, but retains its
//     connections for longer. It also retains them while they receive data (overload.go).
//   - Writes that etcd members forwarded to a failed leader take a long time to fail. When a new leader is elected, the
//     connections to those members are therefore reset (leader.go).
package health

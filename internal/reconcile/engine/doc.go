// Package engine applies a plan. It observes the hosts, calls plan.Next for the steps that may start, runs them, and
// observes again until nothing is left. It does not know what individual steps do.
//
// # Waiting
//
// The engine is the only code that waits, and it always waits for the same condition: that a step's Effect no longer
// changes the observed state. A step fails after 3 minutes (10 for packages and binaries), and three failures end the
// run. The run also ends if etcd has lost quorum and starting the existing members cannot restore it, because every
// remaining step would otherwise time out three times.
//
// An observation starts about two dozen processes on a host, so the engine avoids observing hosts that are busy. After
// it starts a service, a small loop on the host waits for up to 20 s until the service responds. If a step is waiting
// only for something that the API reports, such as a Ready node, only the API is queried. On slow machines, a control
// plane node counts as late only after twice its last response time, and the pause between observations equals their
// duration, up to 10 s.
//
// If an API server or etcd member that was healthy earlier in the run stops responding, and no step has stopped it, the
// engine starts nothing new for up to a minute (steady.go). Otherwise, a server that is merely slow would be removed
// from the load balancers, and restarts that had been safe would be refused. While no API server responds, the engine
// uses the last known Nodes and objects (lastknown.go). Before any step that would be harmful with one host fewer, it
// observes all hosts again.
//
// A step whose write the API rejects, for example because a webhook is down, waits until nothing else can start
// (rejected.go). The other steps may be the repair.
//
// # Locking
//
// The engine holds an flock on every reachable control plane node. Each lock is held by a shell in an SSH session, and
// is released after 20 s without a heartbeat, so neither a killed process nor a network failure leaves a stale lock.
//
// # Upgrades
//
// A step changes a version by at most one minor version. A longer upgrade is a list of intermediate targets
// ([Engine.Targets]). Each is planned from the simulated end state of the previous one, and applied like any other
// cluster file. The list is derived from the running versions, so no progress has to be recorded.
package engine

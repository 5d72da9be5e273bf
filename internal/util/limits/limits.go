// Package limits holds the time limits with which quorate waits for hosts, etcd and the API, and the contexts that enforce them.
//
// One factor stretches all limits ([SetFactor]). None runs while a person is being asked something ([Pause]). Work that reports
// progress is limited by the time between two reports ([Idle]).
package limits

import "time"

// SSH connections.
const (
	// Dial allows for three SYNs, which Linux sends after 0, 1 and 3 s (RFC 6298, section 2). A busy host's kernel responds at once.
	Dial = 5 * time.Second
	// QuietDial replaces Dial if other hosts have responded quickly. It covers a round trip of 0.6 s with one lost SYN.
	QuietDial = 2 * time.Second
	// Login is how long a server may send nothing during a login. QuietLogin replaces it if other logins were quick.
	Login      = 15 * time.Second
	QuietLogin = 6 * time.Second
	// KeepAlive is the interval of keep-alive requests. A connection is closed after three intervals without data.
	KeepAlive = 3 * time.Second
	// SSHConfig is for `ssh -G`, which may run commands (Match exec).
	SSHConfig = 5 * time.Second
	// Reconnect is how long a run or a download waits for a lost connection, such as a VPN, to return.
	Reconnect = 2 * time.Minute
)

// Commands on hosts.
const (
	// Probe is how long the probe of a host may make no progress. SlowProbe replaces it while no control plane node has been quick.
	Probe     = 20 * time.Second
	SlowProbe = time.Minute
	// Inspect is the same for other read-only scripts.
	Inspect = 30 * time.Second
	// WholeInspection ends a probe or another read-only script on the host, in case quorate has left it behind. Until then it
	// occupies one of sshd's ten sessions, and a probe that hangs is repeated after Probe.
	WholeInspection = 150 * time.Second
	// Command is for a command whose caller has set no limit, and for a transfer that makes no progress.
	Command = 10 * time.Minute
	// Explain is for collecting diagnostics after a step has failed.
	Explain = 10 * time.Second
	// SupportBundle is for collecting one host's logs.
	SupportBundle = 3 * time.Minute
	// Packages is long, because it would interrupt the package manager.
	Packages = 30 * time.Minute
)

// Requests to etcd and the API. The time in which a response is arriving does not count.
const (
	// Hurried is for an etcd member's status while steps are waiting for it, and Brief for details that a report can do without.
	Hurried = time.Second
	Brief   = 2 * time.Second
	// Query is for one server if another can be tried instead, and Queries for all of them.
	Query   = 5 * time.Second
	Queries = 12 * time.Second
	// ServiceRequest is for a request that shows whether a cluster service works.
	ServiceRequest = 3 * time.Second
	// EtcdRequest and APIRequest are for one request, with its retries.
	EtcdRequest = 10 * time.Second
	APIRequest  = 30 * time.Second
	// Search and LongSearch are for reading many objects or files.
	Search     = time.Minute
	LongSearch = 2 * time.Minute
)

// Steps of a plan.
const (
	// Step is how long a step may make no progress, and then how long it may take to have its effect. DownloadStep is for one that
	// installs packages or images, and CopyStep for one that copies a database or resets a host.
	Step         = 3 * time.Minute
	DownloadStep = 10 * time.Minute
	CopyStep     = 15 * time.Minute
	// Lock is for one attempt to take the lock on one host, and LockSilence is how long the host holds it without a heartbeat.
	Lock        = 8 * time.Second
	LockSilence = 20 * time.Second
	// Quorum is how long a run continues after etcd loses quorum. Members that merely restarted are back by then.
	Quorum = time.Minute
	// Steady is how long new steps are held back when an API server or etcd member stops serving. It may only be slow, and steps that
	// are harmless without it could make the approved steps risky once it is back.
	Steady = time.Minute
	// Gate is how long a restarting API server of an adopted cluster is kept from new connections.
	Gate = time.Minute
	// NodeStart is for a new node's pod network, after its images have been pulled.
	NodeStart = 3 * time.Minute
	// PullStart is how long a registry may take to send the first data of an image.
	PullStart = 8 * time.Second
	// WholePull is for one image, since not every runtime shows its progress.
	WholePull = time.Hour
	// Stall is how long the pull of an image, or a download, may transfer nothing.
	Stall = time.Minute
	// S3Stall is the same for a request to S3, whose server may take long to commit a large object.
	S3Stall = 5 * time.Minute
)

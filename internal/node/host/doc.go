// Package host runs commands, transfers files and opens connections on one machine. [New] returns a [Host] that uses
// SSH; package hosttest provides an in-memory one.
//
// The machine needs a POSIX shell, coreutils and gzip, and systemd for commands that run as a unit. If available, zstd
// speeds up uploads, and socat replaces port forwarding where sshd forbids it. The package installs nothing, does not
// retry commands, and knows nothing about Kubernetes.
//
// Every command has a time limit, after which its process is killed on the host: the context's deadline, that of
// [WithLimit], or else 10 minutes. Transfers and inspections are limited by the time without progress. Package limits has
// the values.
//
// Connecting times out after 5 s, which allows three SYNs. If other hosts on the same route respond within 0.2 s, the
// timeout is 2 s ([Pace]): a busy host's kernel still responds immediately, and 2 s cover a round trip of 0.6 s with
// one lost SYN.
package host

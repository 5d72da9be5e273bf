// Package relay copies data between two TCP sockets. It uses non-blocking sockets on its own epoll loops, pooled
// buffers that are held only while data is in transit, and splice(2) for streams. This takes less CPU per request and
// far less memory per idle connection than package net (test/bench/README.md).
//
// A busy loop waits for up to a millisecond without releasing its P in the Go scheduler, so quorate-lb raises
// GOMAXPROCS by two. An idle loop is woken by Go's network poller.
package relay

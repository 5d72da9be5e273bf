// Package wire implements the wire formats that the load balancer handles itself: the record framing of a TLS
// ClientHello, PROXY protocol version 2, and the Internet checksum. It does not parse the ClientHello, and does no I/O.
package wire

package wire

import "encoding/binary"

const (
	recordHeader     = 5
	handshakeHeader  = 4
	typeHandshake    = 0x16
	clientHello      = 1
	maxRecord        = 1 << 14 // RFC 8446, 5.1
	maxHelloBytes    = 1 << 14
	smallestFragment = 64
)

// MaxHello limits the bytes that are buffered at the start of a connection: a ClientHello of 16 KiB and its record headers.
const MaxHello = maxHelloBytes + recordHeader*(maxHelloBytes/smallestFragment)

// Verdict classifies the first bytes of a connection.
type Verdict int

const (
	// More means an incomplete ClientHello.
	More Verdict = iota
	// Whole means exactly one ClientHello, which can be replayed to another server.
	Whole
	// Other means anything else, or too much. It must be forwarded immediately, and to one server only.
	Other
)

// Hello classifies a client's first bytes. A ClientHello may span several handshake records (RFC 8446, 5.1). Bytes after it (early
// data) cannot be replayed, so they yield Other.
func Hello(b []byte) Verdict {
	var message, need int // bytes of the handshake message: seen, and total
	for rest := b; ; {
		if len(rest) == 0 {
			return More
		}
		if rest[0] != typeHandshake {
			return Other
		}
		if len(rest) > 1 && rest[1] != 3 {
			return Other
		}
		if len(rest) < recordHeader {
			return More
		}
		size := int(binary.BigEndian.Uint16(rest[3:]))
		if size == 0 || size > maxRecord {
			return Other
		}
		body := rest[recordHeader:]
		whole := len(body) >= size
		body = body[:min(size, len(body))]
		if message == 0 && len(body) > 0 {
			// Clients do not split the header in practice, so one that does is not worth buffering.
			if body[0] != clientHello || size < handshakeHeader {
				return Other
			}
			if len(body) < handshakeHeader {
				return More
			}
			need = handshakeHeader + int(body[1])<<16 + int(body[2])<<8 + int(body[3])
			if need > maxHelloBytes {
				return Other
			}
		}
		message += len(body)
		switch {
		case !whole && len(b) >= MaxHello:
			return Other
		case !whole:
			return More
		case message > need:
			return Other
		case message == need && len(rest) > recordHeader+size:
			return Other
		case message == need:
			return Whole
		case len(b) >= MaxHello:
			return Other
		}
		rest = rest[recordHeader+size:]
	}
}

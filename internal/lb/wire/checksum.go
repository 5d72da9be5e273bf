package wire

// Checksum returns the Internet checksum (RFC 1071) of the parts, each padded to an even length. It is 0 for a packet with a correct
// checksum.
func Checksum(parts ...[]byte) uint16 {
	var sum uint32
	for _, part := range parts {
		for i, b := range part {
			sum += uint32(b) << (8 * (1 - i%2))
		}
	}
	for sum > 0xffff {
		sum = sum>>16 + sum&0xffff
	}
	return ^uint16(sum)
}

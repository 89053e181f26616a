package wire

// CRC16 returns the XMODEM checksum, which Redis clients use to compute the slot of a key.
func CRC16(text []byte) uint16 {
	const polynomial = 0x1021
	var sum uint16
	for _, b := range text {
		sum ^= uint16(b) << 8
		for range 8 {
			carry := sum&0x8000 != 0
			sum <<= 1
			if carry {
				sum ^= polynomial
			}
		}
	}
	return sum
}

//go:build !linux

package resp

import "net"

// peerGone returns false: only Linux reports a closed connection without a read. Elsewhere, the
// close is detected after all earlier data has been read.
func peerGone(net.Conn) bool { return false }

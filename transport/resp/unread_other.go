//go:build !linux

package resp

import "net"

// hasUnreadBytes returns false, because only Linux is asked.
func hasUnreadBytes(net.Conn) bool { return false }

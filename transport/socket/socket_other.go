//go:build !linux || race

package socket

import "net"

// Direct returns conn: only Linux lets a program make its own system calls. And the race detector
// must see reads and writes, or it reports races between what a request and its answer order.
func Direct(conn net.Conn) net.Conn { return conn }

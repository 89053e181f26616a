package resp

import (
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// hasUnreadBytes reports whether the connection's socket has received bytes that were not read yet.
func hasUnreadBytes(conn net.Conn) (unread bool) {
	socket, ok := socketOf(conn).(syscall.Conn)
	if !ok {
		return false
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return false
	}
	err = raw.Control(func(fd uintptr) {
		count, err := unix.IoctlGetUint32(int(fd), unix.SIOCINQ)
		unread = err == nil && count > 0
	})
	return unread && err == nil
}

package pause

import (
	"net"
	"time"

	"golang.org/x/sys/unix"
)

// readPacketAge returns how long ago the kernel last received data for a TCP socket.
func readPacketAge(socket net.Conn) (age time.Duration, known bool) {
	withDescriptor(socket, func(fd int) {
		if info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO); err == nil {
			age = time.Duration(info.Last_data_recv) * time.Millisecond
			known = true
		}
	})
	return age, known
}

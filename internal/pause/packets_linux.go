package pause

import (
	"net"
	"time"

	"golang.org/x/sys/unix"
)

func readPacketAges(socket net.Conn) (ages packetAges, known bool) {
	withDescriptor(socket, func(fd int) {
		if info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO); err == nil {
			ages.data = time.Duration(info.Last_data_recv) * time.Millisecond
			ages.acknowledgment = time.Duration(info.Last_ack_recv) * time.Millisecond
			known = true
		}
	})
	return ages, known
}

//go:build !linux

package pause

import (
	"net"
	"time"
)

func readPacketAge(net.Conn) (age time.Duration, known bool) { return 0, false }

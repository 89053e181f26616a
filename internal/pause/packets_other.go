//go:build !linux

package pause

import "net"

func readPacketAges(net.Conn) (ages packetAges, known bool) { return packetAges{}, false }

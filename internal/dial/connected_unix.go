//go:build unix

package dial

import "syscall"

func isConnected(socket syscall.RawConn) (connected bool) {
	_ = socket.Control(func(fd uintptr) { // a closed socket is not connected
		_, err := syscall.Getpeername(int(fd))
		connected = err == nil
	})
	return connected
}

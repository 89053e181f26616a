//go:build !unix

package dial

import "syscall"

// isConnected cannot tell on this system, so the delay alone decides.
func isConnected(syscall.RawConn) bool { return false }

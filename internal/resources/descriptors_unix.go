//go:build unix

package resources

import (
	"math"
	"syscall"
)

// Descriptors is how many files and sockets the process may have open; 0 for no known limit. The Go
// runtime has already raised the soft limit to the hard one.
func Descriptors() int {
	var limit syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit) != nil {
		return 0
	}
	return int(min(limit.Cur, math.MaxInt32))
}

//go:build !unix

package resources

// Descriptors is how many files and sockets the process may have open; 0 for no known limit.
func Descriptors() int { return 0 }

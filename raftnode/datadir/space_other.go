//go:build !unix

package datadir

// Space returns zeros, because the size of the file system is unknown on this system.
func Space(string) (free, total int64) { return 0, 0 }

//go:build unix

package datadir

import "golang.org/x/sys/unix"

// Space returns the available and total bytes of the file system that holds path, or zeros if they
// are unknown.
func Space(path string) (free, total int64) {
	var stat unix.Statfs_t
	if unix.Statfs(path, &stat) != nil {
		return 0, 0
	}
	return int64(stat.Bavail) * int64(stat.Bsize), int64(stat.Blocks) * int64(stat.Bsize)
}

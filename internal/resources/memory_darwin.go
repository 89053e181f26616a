package resources

import "golang.org/x/sys/unix"

func systemMemory() []Memory {
	size, err := unix.SysctlUint64("hw.memsize")
	if err != nil {
		return nil
	}
	return []Memory{{int64(size), "machine"}}
}

package resources

import (
	"math"
	"os"

	"golang.org/x/sys/unix"
)

// addressSlack is address space that the heap cannot fill: Go reserves it in pieces of 64 MiB, and
// threads that start later need stacks.
const addressSlack = 128 << 20

func systemMemory() []Memory {
	root := os.DirFS("/")
	limits := []Memory{cgroupMemory(root)}
	var info unix.Sysinfo_t
	if unix.Sysinfo(&info) == nil {
		limits = append(limits, Memory{int64(info.Totalram) * int64(info.Unit), "machine"})
	}
	var space unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_AS, &space) == nil && space.Cur < math.MaxInt64 {
		// The Go runtime has reserved more than a gigabyte before the program starts.
		left := int64(space.Cur) - firstNumber(root, "proc/self/statm")*int64(os.Getpagesize())
		// The heap never returns address space, so its gaps count too.
		limits = append(limits, Memory{max(left-addressSlack, left/2) / 3 * 2, "RLIMIT_AS"})
	}
	return limits
}

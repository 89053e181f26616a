package resources

import (
	"io/fs"
	"math"
	"path"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// Memory is an amount of memory that the process may use.
type Memory struct {
	Bytes  int64  // 0 when unknown
	Source string // what imposes the limit, for the log
}

// Available is the smallest of the machine's memory, the limits of the process's cgroups, the
// address space that RLIMIT_AS leaves, and GOMEMLIMIT. It is measured once, before the nodes use
// any.
func Available() Memory { return available() }

var available = sync.OnceValue(measure)

func measure() Memory {
	limits := systemMemory()
	if limit := debug.SetMemoryLimit(-1); limit != math.MaxInt64 {
		limits = append(limits, Memory{limit, "GOMEMLIMIT"})
	}
	return smallest(limits)
}

func smallest(limits []Memory) (least Memory) {
	for _, limit := range limits {
		if limit.Bytes > 0 && (least.Bytes == 0 || limit.Bytes < least.Bytes) {
			least = limit
		}
	}
	return least
}

// StateLimit returns the bytes of state that a node with that fraction of the memory may hold, or 0
// if the memory is unknown.
//
// A fixed part is set aside for the cache of the Raft log, recent events and the clients' buffers.
// The rest must hold the state twice, with its margin for releases: a follower reads its leader's
// snapshot before it drops its own state, and a snapshot that is being written keeps the rows that
// change meanwhile.
func (m Memory) StateLimit(fraction float64) int64 {
	share := int64(float64(m.Bytes) * fraction)
	return (share - min(256<<20, share/2)) / 5 * 2
}

// CollectorLimit is the soft limit for Go's garbage collector. It leaves a tenth for the program's
// code and for what is allocated during a collection.
func (m Memory) CollectorLimit() int64 { return m.Bytes - m.Bytes/10 }

// cgroupMemory reads the limits of the process's cgroup and of its ancestors, in version 1 or 2.
// root is the root of the file system. In a container the mount often starts at the process's own
// cgroup, which is then found as the last ancestor.
func cgroupMemory(root fs.FS) Memory {
	membership, _ := fs.ReadFile(root, "proc/self/cgroup") // without it there is no limit
	var limits []Memory
	for line := range strings.Lines(string(membership)) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3)
		mount, files := "sys/fs/cgroup", []string{"memory.max", "memory.high"}
		switch {
		case len(fields) < 3:
			continue
		case slices.Contains(strings.Split(fields[1], ","), "memory"):
			mount, files = "sys/fs/cgroup/memory", []string{"memory.limit_in_bytes"}
		case fields[1] != "":
			continue
		}
		for group := path.Join("/", fields[2]); ; group = path.Dir(group) {
			for _, file := range files {
				limits = append(limits, Memory{firstNumber(root, path.Join(mount, group, file)), "cgroup"})
			}
			if group == "/" {
				break
			}
		}
	}
	return smallest(limits)
}

// firstNumber is the number at the start of a file, or 0. A cgroup without a limit says "max".
func firstNumber(root fs.FS, file string) int64 {
	text, _ := fs.ReadFile(root, file)
	first, _, _ := strings.Cut(strings.TrimSpace(string(text)), " ")
	number, _ := strconv.ParseInt(first, 10, 64)
	return number
}

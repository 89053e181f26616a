package resources

import (
	"runtime/debug"
	"testing"
	"testing/fstest"
)

func TestCgroupMemory(t *testing.T) {
	for name, c := range map[string]struct {
		membership string
		files      map[string]string
		want       int64
	}{
		"version 2 in a container": {"0::/\n", map[string]string{"memory.max": "2000\n"}, 2000},
		"version 2 without limit":  {"0::/a\n", map[string]string{"a/memory.max": "max\n"}, 0},
		"a parent is smaller": {"0::/a/b\n",
			map[string]string{"a/b/memory.max": "3000\n", "a/memory.max": "1000\n"}, 1000},
		"memory.high": {"0::/a\n",
			map[string]string{"a/memory.max": "3000\n", "a/memory.high": "2500\n"}, 2500},
		"version 1": {"5:cpu:/other\n4:blkio,memory:/a\n0::/\n", map[string]string{
			"memory/a/memory.limit_in_bytes": "4000\n", "memory/other/memory.limit_in_bytes": "1\n",
			"memory/memory.limit_in_bytes": "9223372036854771712\n",
		}, 4000},
		"version 1 in a container": {"4:memory:/docker/id\n",
			map[string]string{"memory/memory.limit_in_bytes": "5000\n"}, 5000},
		"unreadable": {"nonsense\n", nil, 0},
	} {
		root := fstest.MapFS{"proc/self/cgroup": {Data: []byte(c.membership)}}
		for file, text := range c.files {
			root["sys/fs/cgroup/"+file] = &fstest.MapFile{Data: []byte(text)}
		}
		if got := cgroupMemory(root).Bytes; got != c.want {
			t.Errorf("%s: %d bytes, want %d", name, got, c.want)
		}
	}
}

func TestAvailableRespectsGOMEMLIMIT(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(64 << 20))
	if got, want := Available(), (Memory{64 << 20, "GOMEMLIMIT"}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

// Two copies of every node's state, with the margin for releases, fit below the collector's limit.
func TestStateLimitLeavesRoomForSnapshots(t *testing.T) {
	for bytes := int64(64 << 20); bytes < 1<<40; bytes *= 3 {
		for _, nodes := range []int{1, 3, 7} {
			memory := Memory{Bytes: bytes}
			limit := memory.StateLimit(1 / float64(nodes))
			if limit <= 0 || int64(nodes)*2*(limit+limit/8) > memory.CollectorLimit() {
				t.Errorf("%d nodes in %d bytes may each have %d", nodes, bytes, limit)
			}
		}
	}
	if limit := (Memory{}).StateLimit(1); limit != 0 {
		t.Errorf("unknown memory gives a limit of %d", limit)
	}
}

func TestConnectionsLeaveDescriptorsForFiles(t *testing.T) {
	for descriptors := 768; descriptors < 1<<21; descriptors += descriptors / 7 {
		for _, nodes := range []int{1, 3} {
			c := ConnectionsWithin(descriptors, 1/float64(nodes))
			if left := descriptors/nodes - c.Redis - c.HTTP - c.Peer - c.Gossip; left < 96 {
				t.Errorf("%d nodes with %d descriptors: %+v leave %d", nodes, descriptors, c, left)
			}
		}
	}
	for descriptors, reduced := range map[int]bool{0: false, 1024: true, 16384: false} {
		if c := ConnectionsWithin(descriptors, 1); c.Reduced() != reduced {
			t.Errorf("%d descriptors give %+v", descriptors, c)
		}
	}
}

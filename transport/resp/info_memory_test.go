package resp

import (
	"fmt"
	"strings"
	"testing"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/transport/transporttest"
)

type fixedSizeNode struct {
	*transporttest.Node
	memoryLimit int64
}

func (fixedSizeNode) StateBytes() int64 { return 100 }

func (n fixedSizeNode) StateMemory() fsm.Usage { return fsm.Usage{Used: 300, Limit: n.memoryLimit} }

func TestInfoShowsClosestStateLimit(t *testing.T) {
	for _, test := range []struct{ bytesLimit, memoryLimit, wantUsed, wantLimit int64 }{
		{0, 0, 300, 0}, {0, 900, 300, 900}, {500, 0, 100, 500},
		{500, 900, 300, 900}, {200, 900, 100, 200},
	} {
		node := fixedSizeNode{transporttest.NewFrozenNode(), test.memoryLimit}
		client := openDoorOver(t, node.Node, func(config *setup) {
			config.Node, config.MaxStateBytes = node, test.bytesLimit
		}).dial()
		client.want("CONFIG GET maxmemory", fmt.Sprintf(`["maxmemory" "%d"]`, test.wantLimit))
		info := string(client.do("INFO memory").Text)
		if !strings.Contains(info, fmt.Sprintf("\nused_memory:%d\r", test.wantUsed)) ||
			!strings.Contains(info, fmt.Sprintf("\nmaxmemory:%d\r", test.wantLimit)) {
			t.Errorf("%+v:\n%s", test, info)
		}
	}
}

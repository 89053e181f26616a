package resp

import (
	"testing"
	"time"
)

// Only Linux dates the last request from its packet. If that request began a batch of its own, the
// reply to SETNX could fail first, or a refusal could hit only EXPIRE, and the key would stay.
func TestPipelineThatWaitedInAPauseIsOneBatch(t *testing.T) {
	t.Parallel()
	for _, length := range []time.Duration{400 * time.Millisecond, 900 * time.Millisecond} {
		node := newRecordingNode()
		close(node.proceed)
		d := openDoorOver(t, node.Node, func(config *setup) { config.Node = node })
		g := d.dial()
		g.want("PING", "+PONG")
		node.skip(length)
		g.send(request("SETNX job me") + request("EXPIRE job 60"))
		g.wantNext(":1")
		g.wantNext(":1")
		if batches := node.recorded(); len(batches) != 1 {
			t.Errorf("after a pause of %v, the batches are %v", length, batches)
		}
	}
}

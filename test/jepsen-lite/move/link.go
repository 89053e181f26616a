package move

import (
	"bytes"
	"sync/atomic"

	"github.com/coordd/coordd/internal/testkit/relay"
)

func hold(l *relay.Relay)  { l.Hold(relay.ToServer) }
func reset(l *relay.Relay) { l.Reset() }

func heal(l *relay.Relay) {
	l.Intercept(nil)
	l.Pass(relay.ToServer)
}

// trigger returns a change that runs action once, before the first request that contains text is
// forwarded on any of the changed links.
func trigger(text string, action func()) func(*relay.Relay) {
	var fired atomic.Bool
	return func(l *relay.Relay) {
		l.Intercept(func(data []byte) {
			if bytes.Contains(data, []byte(text)) && !fired.Swap(true) {
				action()
			}
		})
	}
}

// links are those of one process: to Redis, and to each node.
type links struct {
	redis *relay.Relay
	nodes []*relay.Relay
}

func (l links) setNodes(change func(*relay.Relay)) {
	for _, each := range l.nodes {
		change(each)
	}
}

func (l links) setAll(change func(*relay.Relay)) {
	change(l.redis)
	l.setNodes(change)
}

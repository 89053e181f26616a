package raftnode

import (
	"sync/atomic"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
)

// quiet is the time in which a cluster that took over the state of another grants nothing, because
// clients of the former one may still hold locks that this state does not know. It lasts until an
// instant of replicated time; the zero is over.
type quiet struct{ until atomic.Int64 }

func (q *quiet) begin(until command.Instant) { q.until.Store(int64(until)) }

// checkQuiet refuses what goes through the log as long as nothing may be granted.
func (n *Node) checkQuiet() error {
	until := n.quiet.until.Load()
	if until == 0 {
		return nil
	}
	now := n.progress.Instant()
	if left := time.Duration(until-int64(now)) * time.Millisecond; left > 0 {
		refusal := transport.Errorf(command.CodeNoLeader,
			"this cluster took over from another, whose clients may still hold locks; it grants "+
				"nothing for %s more; retry then", max(left.Round(time.Second), time.Second))
		refusal.ForClients = true
		return refusal
	}
	n.quiet.until.CompareAndSwap(until, 0)
	return nil
}

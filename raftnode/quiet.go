package raftnode

import (
	"sync/atomic"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
)

// quiet is the period in which a restored cluster grants nothing, because clients of the former
// cluster may still hold locks that the restored state lacks. It ends at an instant of replicated
// time. The zero value has ended.
type quiet struct{ until atomic.Int64 }

func (q *quiet) begin(until command.Instant) { q.until.Store(int64(until)) }

// checkQuiet returns the error for a write during the quiet period or a suspension.
func (n *Node) checkQuiet() error {
	if err := n.suspension.check(); err != nil {
		return err
	}
	until := n.quiet.until.Load()
	if until == 0 {
		return nil
	}
	now := n.progress.Instant()
	if left := time.Duration(until-int64(now)) * time.Millisecond; left > 0 {
		refusal := transport.Errorf(command.CodeNoLeader,
			"this cluster was restored from another, whose clients may still hold locks; it grants "+
				"nothing for %s more; retry then", max(left.Round(time.Second), time.Second))
		refusal.ForClients = true
		return refusal
	}
	n.quiet.until.CompareAndSwap(until, 0)
	return nil
}

package peer

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// outages has a channel for each follower whose replication waits for a heartbeat to succeed.
type outages struct {
	mu    sync.Mutex
	ended map[raft.ServerID]chan struct{}
}

// begin returns a channel that the next call of end for this follower closes.
func (o *outages) begin(id raft.ServerID) <-chan struct{} {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.ended == nil {
		o.ended = make(map[raft.ServerID]chan struct{})
	}
	if o.ended[id] == nil {
		o.ended[id] = make(chan struct{})
	}
	return o.ended[id]
}

// end reports that the follower has responded to a heartbeat.
func (o *outages) end(id raft.ServerID) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if ended := o.ended[id]; ended != nil {
		close(ended)
		delete(o.ended, id)
	}
}

// awaitFollower blocks until the follower responds to a heartbeat, or Raft stops replicating to it.
//
// hashicorp/raft doubles its pause after each failed replication request, up to 10 s, and a
// successful heartbeat does not interrupt that pause. Waiting here makes a whole outage count as
// one failure. Heartbeats run on another goroutine, at least twice per election timeout.
func (t *RaftTransport) awaitFollower(id raft.ServerID, term uint64) {
	if t.config.Replicates == nil {
		return
	}
	responded := t.outages.begin(id)
	recheck := time.NewTicker(replicationRecheck)
	defer recheck.Stop()
	for t.config.Replicates(NodeID(id), term) {
		select {
		case <-responded:
			return
		case <-t.closed:
			return
		case <-recheck.C:
		}
	}
}

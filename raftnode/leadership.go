package raftnode

import (
	"context"
	"sync"
	"time"

	"github.com/coordd/coordd/internal/syncutil"
	"github.com/coordd/coordd/raftnode/internal/failover"
	"github.com/coordd/coordd/raftnode/internal/forward"
	"github.com/coordd/coordd/raftnode/internal/leader"
	"github.com/coordd/coordd/transport/peer"
	"github.com/hashicorp/raft"
)

// route is where commands go: the leader, as far as this node knows.
type route struct {
	leader peer.Target  // empty NodeID: no leader is known
	term   *leader.Term // set when this node leads and may serve
}

// known reports whether there is a leader to send to.
func (r route) known() bool { return r.term != nil || r.leader.NodeID != "" }

// leadership tracks the leader, and starts and ends this node's leader terms. The goroutine of run
// owns the term; any goroutine may read the route.
type leadership struct {
	node *Node
	// notices is Raft's NotifyCh. Raft blocks on it, so it is always drained; what it says is only a reason to look.
	notices chan bool
	// observed is a reason to look, from Raft's observer.
	observed chan raft.Observation
	looks    chan struct{}

	mu      sync.Mutex
	current route
	changed chan struct{} // closed when current changes
	vacant  time.Time     // since when nobody is known to lead, if nobody is

	lastLeader peer.NodeID   // owned by run, like the next
	changes    []time.Time   // when leaders changed, at most flapCount of them
	ended      chan struct{} // closed when run has returned
}

func newLeadership(node *Node) *leadership {
	return &leadership{
		node: node, notices: make(chan bool), observed: make(chan raft.Observation, 64), looks: make(chan struct{}, 1), changed: make(chan struct{}), ended: make(chan struct{}),
		vacant: time.Now(),
	}
}

func newFailover(n *Node) *failover.Failover {
	return failover.New(failover.Config{
		ElectionTimeout: n.config.RaftTimeout,
		DialTimeout:     n.timeouts.dialCheck,
		EarlyWindow:     n.timeouts.early,
		StallTimeout:    n.timeouts.stall,

		Voters: n.voters, EntryTerm: n.entryTerm, OnChange: n.leadership.look,
		LastIndex: n.askLastIndex, AppendEmpty: n.appendBarrier, Metrics: n.metrics, Logger: n.log,
		WritingFor: func() time.Duration { return n.stores.WritingFor() },
		Stalled:    func() bool { return n.stores.Stalled() },
		Ready:      func(voter peer.NodeID) bool { return n.readiness.believedReady(voter) },
		Candidate: func(ctx context.Context, voter peer.Target) (failover.Candidate, error) {
			return n.readiness.candidate(ctx, voter)
		},
		SmallestSessionTTL: func() (int64, bool) { return n.machine.SmallestSessionTTL() },
		SetElectionTimeout: func(timeout time.Duration) {
			n.reloadRaft(func(c *raft.ReloadableConfig) { c.ElectionTimeout = timeout })
		},
		RestartElectionTimer: func() {
			// A candidate reads its timeout again only when the heartbeat timeout is lowered.
			n.reloadRaft(func(c *raft.ReloadableConfig) { c.HeartbeatTimeout++ })
			n.reloadRaft(func(c *raft.ReloadableConfig) { c.HeartbeatTimeout-- })
		},
	})
}

// look asks for the state of Raft to be looked at again. It never blocks.
func (l *leadership) look() { syncutil.Signal(l.looks) }

// route is where commands go now, and a channel that is closed when that changes.
func (l *leadership) route() (route, <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.current, l.changed
}

// set publishes a new route.
func (l *leadership) set(next route) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if next == l.current {
		return
	}
	if l.current.known() && !next.known() {
		l.vacant = time.Now()
	}
	l.current = next
	close(l.changed)
	l.changed = make(chan struct{})
}

// Route implements forward.Router.
func (l *leadership) Route() (forward.Route, <-chan struct{}) {
	current, changed := l.route()
	if current.term == nil {
		return forward.Route{Leader: current.leader}, changed
	}
	return forward.Route{Leader: current.leader, Local: current.term}, changed
}

// LeaderlessFor implements forward.Router.
func (l *leadership) LeaderlessFor() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.current.known() {
		return 0
	}
	return time.Since(l.vacant)
}

// drain turns Raft's notices into reasons to look, until ctx ends.
func (l *leadership) drain(ctx context.Context) {
	for {
		select {
		case <-l.notices:
		case <-l.observed:
		case <-ctx.Done():
			return
		}
		l.look()
	}
}

// termRetry is the pause after a leader term failed to start. During a leadership transfer, Raft
// may reject the barrier for as long as an election timeout.
const termRetry = 50 * time.Millisecond

// attempt is the result of starting a leader term.
type attempt struct {
	number uint64
	term   *leader.Term
	err    error
}

// run starts and ends leader terms until ctx ends.
func (l *leadership) run(ctx context.Context) {
	defer close(l.ended)
	var present *leader.Term
	var trying uint64 // the term that is being started
	began := make(chan attempt, 1)
	var refused uint64 // the term that failed to start a moment ago
	rested := make(chan struct{}, 1)
	slow := time.NewTicker(time.Second) // notices collapse; this bounds what a lost one costs
	defer slow.Stop()
	for {
		term, leads := l.node.raft.CurrentTerm(), l.node.failover.MayLead()
		if present != nil && (!leads || present.Number() != term || present.Ended()) {
			present.End()
			l.node.delays.RecordTermEnd()
			present = nil
		}
		if present == nil && leads && trying == 0 && term != refused {
			trying = term
			l.node.tasks.Go(func() {
				started, err := l.node.startTerm(ctx, term)
				began <- attempt{term, started, err}
			})
		}
		l.publish(present)
		select {
		case <-l.looks:
		case <-slow.C:
			l.node.tasks.Go(func() { l.node.membership.AskWhetherRemoved(ctx) })
		case a := <-began:
			trying = 0
			if a.err == nil {
				present = a.term
				l.node.log.Info("this node leads", "term", a.number)
			} else if ctx.Err() == nil {
				l.node.log.Warn("the leader term failed to start", "term", a.number, "error", a.err)
				refused = a.number
				time.AfterFunc(termRetry, func() { syncutil.Signal(rested) })
			}
		case <-rested:
			refused = 0
		case <-ctx.Done():
			l.finish(present, trying, began)
			return
		}
	}
}

// finish ends the leader term and waits for what it started.
func (l *leadership) finish(present *leader.Term, trying uint64, began <-chan attempt) {
	if trying != 0 {
		if a := <-began; a.err == nil {
			present = a.term
		}
	}
	l.set(route{})
	if present != nil {
		present.End()
	}
}

// waitTerms waits until all goroutines of leader terms have returned, or until the timeout. The
// node's context must have ended.
func (l *leadership) waitTerms(timeout time.Duration) {
	syncutil.WaitFor(timeout, func() {
		<-l.ended
		l.node.leaderTasks.Wait()
	})
}

// publish makes the route from what Raft says.
func (l *leadership) publish(present *leader.Term) {
	known := l.node.failover.Leader()
	next := route{term: present}
	switch {
	case present != nil:
		next.leader = l.node.self()
	case known.NodeID != l.node.self().NodeID && known.NodeID != "":
		next.leader = known
	}
	if id := known.NodeID; id != "" && id != l.lastLeader {
		l.lastLeader = id
		l.node.metrics.LeaderChanges.Add(1)
		l.watchFlapping()
	}
	l.set(next)
	l.node.refreshRoster()
}

// More frequent leader changes are logged: replicated time does not advance in terms shorter than
// a tick, so leases do not expire.
const (
	flapCount  = 4
	flapWindow = 10 * time.Second
)

// watchFlapping notes a change of leaders.
func (l *leadership) watchFlapping() {
	now := time.Now()
	l.changes = append(l.changes, now)
	if len(l.changes) < flapCount {
		return
	}
	if oldest := l.changes[len(l.changes)-flapCount]; now.Sub(oldest) < flapWindow {
		l.node.log.Warn("the leader changes too often; check disk latency, CPU load and the network "+
			"between the nodes", "changes", flapCount, "within", now.Sub(oldest))
	}
	l.changes = l.changes[len(l.changes)-flapCount+1:]
}

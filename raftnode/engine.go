package raftnode

import (
	"cmp"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/coordd/coordd/raftnode/internal/membership"
	"github.com/coordd/coordd/raftnode/internal/replica"
	"github.com/coordd/coordd/raftnode/store"
	"github.com/coordd/coordd/transport/peer"
	"github.com/hashicorp/raft"
)

// commitParts sets how long a leader with nothing else to send waits before it repeats the commit
// index to a follower: 100 to 200 ms by default. A follower with a pipeline is notified at once, so
// a shorter time would only keep idle nodes busy.
const commitParts = 3

// How often, at least, Raft looks whether a snapshot is due: with the default threshold, and with the smallest.
const (
	snapshotInterval      = 30 * time.Second
	leastSnapshotInterval = 250 * time.Millisecond
)

// snapshotPause is how long Raft waits between two such looks. Who asks for snapshots after fewer entries than usual wants them sooner too: with looks half a minute apart a
// small threshold would mean nothing on a busy node.
func snapshotPause(threshold uint64) time.Duration {
	if threshold >= defaultSnapshotEntries {
		return snapshotInterval
	}
	return max(leastSnapshotInterval, snapshotInterval*time.Duration(threshold)/defaultSnapshotEntries)
}

// startRaft starts Raft on the node's stores. The node belongs to a cluster by now.
func (n *Node) startRaft() error {
	if err := n.cluster.BootstrapIfFounder(n.stores); err != nil {
		return err
	}
	storedTerm, err := n.stores.CurrentTerm()
	if err != nil {
		return fmt.Errorf("read the term from the data directory: %w", err)
	}
	if err := n.markGeneration(); err != nil {
		return err
	}
	recorded := max(n.dir.Identity().Raft.Commit, n.stores.RecordedCommit())
	n.recordedCommit = recorded
	callbacks := peer.RaftConfig{
		Committed:   func() uint64 { return max(recorded, n.committed()) },
		CurrentTerm: n.currentTermOr(storedTerm), Covered: n.covered, AskLog: n.askLog,
		Recalled: n.recalled, Answered: n.pasts.Note, Behind: n.isBehind,
		EntryTerm: n.entryTerm, Entry: n.entry, Replicates: n.replicates, Writing: n.stores.Writing,
		Silent: n.failover.Yielding, Stored: n.stores.AwaitEntry, Heard: n.failover.Heard,
		Handling: n.failover.LeaderRequestBegan, Handled: n.failover.LeaderRequestEnded,
		Logger: n.hclog("raft-transport"),
	}
	if err := checkCallbacks(callbacks); err != nil {
		return err
	}
	n.transport = peer.NewRaftTransport(n.port, callbacks)
	n.keepHolds()
	var machine raft.BatchingFSM = &replica.Replica{
		Machine: n.machine, Progress: &n.progress, Waiters: &n.waiters, Events: n.events,
		Activity: n.activity, Changes: &n.changes, Metrics: n.metrics, Logger: n.log,
		Holds: &n.recorder.Holds, LeadsTerm: n.leadsTerm,
		Origins:         &n.recorder.Origins,
		OnConfiguration: n.membership.Applied, OnApplied: n.config.OnApplied,
		OnCommitted: n.transport.TellCommitted, OnFatal: n.fatal,
		OnUsersChanged: n.users.signal,
		OnRestored:     func() { n.cluster.BeginQuiet(n.machine.QuietUntil()) },
		Replay:         &n.replay,
	}
	if n.config.AroundMachine != nil {
		machine = n.config.AroundMachine(machine)
	}
	if err := n.newRaft(machine); err != nil {
		return err
	}
	n.membership.Attach(n.raft, n.port, n.stores.Snapshots)
	n.noteStoredVote()
	n.failover.Attach(n.self().NodeID, n.raft, n.transport, n.port)
	n.stores.ExpectVotes(n.failover.EnteringTerm)
	n.stores.SetLeads(func() bool { return n.raft.State() == raft.Leader })
	n.stores.WriteInBackground(n.leadsOthers) // safe only with callbacks.Stored
	n.stores.OnWrite(n.metrics.LogWritten)
	n.raft.RegisterObserver(raft.NewObserver(n.leadership.observed, false, func(o *raft.Observation) bool {
		switch data := o.Data.(type) {
		case raft.RequestVoteRequest:
			n.failover.VoteRequested(data)
		case raft.LeaderObservation:
			if data.LeaderID != "" {
				n.failover.LeaderElected()
			}
			return true
		case raft.RaftState:
			return true
		}
		return false
	}))
	n.raftEnd = sync.OnceValue(n.raft.Shutdown)
	close(n.started)
	n.refreshRoster()
	return nil
}

// newRaft starts the library. It panics when an entry that it must look at cannot be read; that a disk is failing is told like whatever else keeps a node from starting.
func (n *Node) newRaft(machine raft.FSM) (err error) {
	defer func() {
		fault := recover()
		cause, _ := fault.(error)
		if store.IsDamage(cause) {
			err = cause
		} else if errors.Is(cause, raft.ErrLogNotFound) {
			err = cmp.Or(n.stores.Damage(), fmt.Errorf("start Raft: %w", cause))
		} else if fault != nil {
			panic(fault)
		}
	}()
	keeper := n.newKeeper()
	log := n.arrivals.Log(n.stores.Log, n.machine, n.config.Clock, n.currentTermOr(0))
	n.raft, err = raft.NewRaft(n.raftConfig(), machine, keeper.Log(log),
		n.failover.Stable(n.stores.Stable), n.stores.Snapshots, keeper.Transport(n.transport))
	if err == nil {
		return nil
	}
	return cmp.Or(n.Err(), n.stores.Damage(), fmt.Errorf("start Raft: %w", err))
}

// raftConfig is the library's configuration.
func (n *Node) raftConfig() *raft.Config {
	c := raft.DefaultConfig()
	c.LocalID = raft.ServerID(n.self().NodeID)
	c.HeartbeatTimeout = n.config.RaftTimeout
	c.ElectionTimeout = n.config.RaftTimeout
	c.LeaderLeaseTimeout = n.config.RaftTimeout
	c.CommitTimeout = n.config.RaftTimeout / commitParts
	c.BatchApplyCh = true
	c.SnapshotThreshold = n.config.SnapshotThreshold
	c.SnapshotInterval = n.config.SnapshotInterval
	c.TrailingLogs = n.config.TrailingLogs
	c.ShutdownOnRemove = true
	c.NoLegacyTelemetry = true
	c.NotifyCh = n.leadership.notices
	c.Logger = n.hclog("raft")
	return c
}

// reloadRaft changes some settings of the running library, which can only replace all of them.
func (n *Node) reloadRaft(change func(*raft.ReloadableConfig)) {
	n.reloading.Lock()
	defer n.reloading.Unlock()
	config := n.raft.ReloadableConfig()
	change(&config)
	if err := n.raft.ReloadConfig(config); err != nil {
		n.log.Error("Raft rejected a change of its settings", "error", err)
	}
}

// currentTermOr answers Raft's term, or the stored one until Raft runs.
func (n *Node) currentTermOr(stored uint64) func() uint64 {
	return func() uint64 {
		if engine := n.engine(); engine != nil {
			return engine.CurrentTerm()
		}
		return stored
	}
}

// committed is the highest log index that this node knows to be committed, 0 until Raft runs. After a restart Raft learns it from its leader, and
// knows until then that what it took from a snapshot was.
func (n *Node) committed() uint64 {
	if engine := n.engine(); engine != nil {
		return max(engine.CommitIndex(), engine.AppliedIndex())
	}
	return 0
}

// covered is the last entry of the newest snapshot, once the machine stands on it: a snapshot that could not be restored covers nothing.
func (n *Node) covered() (index, term uint64) {
	index, term = n.stores.NewestSnapshot()
	if engine := n.engine(); engine == nil || engine.AppliedIndex() < index {
		return 0, 0
	}
	return index, term
}

// leads reports whether this node leads in the term, and returns its commit index.
func (n *Node) leads(term uint64) (commitIndex uint64, ok bool) {
	commitIndex = n.raft.CommitIndex()
	return commitIndex, n.raft.State() == raft.Leader && n.raft.CurrentTerm() == term
}

// entry returns an entry of Raft's log, or nil if the log does not have it.
func (n *Node) entry(index uint64) *raft.Log {
	entry, engine := new(raft.Log), n.engine()
	if engine == nil || index > engine.LastIndex() || n.stores.Log.GetLog(index, entry) != nil {
		return nil
	}
	return entry
}

// entryTerm returns the term of an entry in this node's log, or 0 if the log does not have it.
func (n *Node) entryTerm(index uint64) uint64 {
	var entry raft.Log
	if n.stores.Log.GetLog(index, &entry) != nil {
		return 0
	}
	return entry.Term
}

// replicates reports whether this node leads in the term and the follower is a member.
func (n *Node) replicates(follower peer.NodeID, term uint64) bool {
	engine := n.engine()
	return engine != nil && engine.State() == raft.Leader && engine.CurrentTerm() == term &&
		n.membership.Servers().Has(follower)
}

// leadsOthers reports that this node leads, and commits nothing without another voter.
func (n *Node) leadsOthers() bool {
	if n.raft.State() != raft.Leader {
		return false
	}
	_, others := n.voters()
	return len(others) > 0
}

// voters returns the number of voters, and all of them but this node. The newest configuration
// counts, committed or not: its majorities and those of the previous one always intersect.
func (n *Node) voters() (count int, others []peer.Target) {
	for _, server := range n.raft.GetConfiguration().Configuration().Servers {
		if server.Suffrage != raft.Voter {
			continue
		}
		count++
		if target := membership.TargetOf(server); target.NodeID != n.self().NodeID {
			others = append(others, target)
		}
	}
	return count, others
}

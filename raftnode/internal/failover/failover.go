package failover

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coordd/coordd/raftnode/internal/metrics"
	"github.com/coordd/coordd/transport/peer"
	"github.com/hashicorp/raft"
)

// Config is what failover needs from its node. Every field is required. The functions are not
// called before Attach.
type Config struct {
	// ElectionTimeout is Raft's configured timeout.
	ElectionTimeout time.Duration
	// DialTimeout limits a dial or a request that checks whether a node is dead.
	DialTimeout time.Duration
	// EarlyWindow is how long after the loss of a leader an early election is worth trying.
	EarlyWindow time.Duration
	// StallTimeout is how long a write makes no progress before Stalled reports it.
	StallTimeout time.Duration

	// Voters returns the number of voters, and all of them but this node.
	Voters func() (count int, others []peer.Target)
	// Candidate asks another voter how far it has caught up.
	Candidate func(context.Context, peer.Target) (Candidate, error)
	// LastIndex asks another voter for the last index that it has stored.
	LastIndex func(context.Context, peer.Target) (uint64, error)
	// AppendEmpty proposes an empty entry, and does not wait for its commit.
	AppendEmpty func()
	// Ready reports whether a voter, which may be this node, was last known to be ready.
	Ready func(peer.NodeID) bool
	// EntryTerm returns the term of an entry in this node's log, or 0.
	EntryTerm func(index uint64) uint64
	// Stalled reports that a write to this node's log makes no progress.
	Stalled func() bool
	// WritingFor returns how long the current write to this node's log has made no progress, or 0.
	WritingFor func() time.Duration
	// SmallestSessionTTL returns the shortest TTL of a live session; ok is false if there is none.
	SmallestSessionTTL func() (milliseconds int64, ok bool)
	// SetElectionTimeout changes how long a candidate waits for votes.
	SetElectionTimeout func(time.Duration)
	// RestartElectionTimer makes the current campaign use a changed timeout, counted from now.
	RestartElectionTimer func()
	// OnChange is called when the results of Leader or MayLead may have changed. It must not block.
	OnChange func()

	Metrics *metrics.Metrics
	Logger  *slog.Logger
}

// Failover is the failover logic of one node. It is safe for concurrent use.
type Failover struct {
	config Config

	attached  atomic.Bool // publishes the next four fields
	self      peer.NodeID
	raft      *raft.Raft
	transport *peer.RaftTransport
	port      *peer.Port

	suspicion  *suspicion
	silence    *silence
	sawSilence atomic.Bool // a leader has been silent since the last one died
	votes      votes
	lastHeard  atomic.Pointer[heardLeader]
	yielded    atomic.Uint64 // the last term that this node gave up with Yield
	yieldsMu   sync.Mutex
	yields     backoff
}

// New returns a Failover that does nothing before Attach.
func New(config Config) *Failover {
	return &Failover{
		config: config, suspicion: newSuspicion(config.EarlyWindow),
		silence: &silence{timeout: config.ElectionTimeout, since: time.Now()},
	}
}

// Attach is called once, when Raft runs. Only the callbacks for the peer port, the transport and
// the stores may be used earlier.
func (f *Failover) Attach(
	self peer.NodeID, engine *raft.Raft, transport *peer.RaftTransport, port *peer.Port,
) {
	f.self, f.raft, f.transport, f.port = self, engine, transport, port
	f.attached.Store(true)
}

// heardLeader is the leader of the newest term that has sent this node a request.
type heardLeader struct {
	term   uint64
	leader peer.Target
}

// Heard records a leader. While this node's disk hangs, Raft does not see its requests.
func (f *Failover) Heard(leader peer.Target, term uint64) {
	if known := f.lastHeard.Load(); known == nil || known.term < term {
		f.lastHeard.Store(&heardLeader{term, leader})
		f.config.OnChange()
	}
}

// newerLeader returns a leader that Raft does not know of yet, or nil.
func (f *Failover) newerLeader() *heardLeader {
	if heard := f.lastHeard.Load(); heard != nil && heard.term > f.raft.CurrentTerm() {
		return heard
	}
	return nil
}

// Leader returns the known leader, or a target without a node ID.
func (f *Failover) Leader() peer.Target {
	if heard := f.newerLeader(); heard != nil {
		return heard.leader
	}
	address, id := f.raft.LeaderWithID()
	return peer.Target{NodeID: peer.NodeID(id), Address: string(address)}
}

// MayLead reports whether this node believes that it leads, and is able to.
func (f *Failover) MayLead() bool {
	return f.raft.State() == raft.Leader && !f.Yielding() && f.newerLeader() == nil
}

// Limits of the pause between two elections that one node causes for the same reason.
const (
	minPause = time.Second
	maxPause = time.Minute
)

// backoff keeps a lasting fault from causing one election after another.
type backoff struct {
	last  time.Time
	pause time.Duration
}

func (b *backoff) due() bool { return time.Since(b.last) >= b.pause }

// record doubles the pause, or resets it if the fault did not return soon after the last one.
func (b *backoff) record() {
	if time.Since(b.last) > b.pause+maxPause {
		b.pause = 0
	}
	b.last, b.pause = time.Now(), min(max(2*b.pause, minPause), maxPause)
}

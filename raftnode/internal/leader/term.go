package leader

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/syncutil"
	"github.com/coordd/coordd/raftnode/internal/metrics"
	"github.com/coordd/coordd/raftnode/internal/raftfuture"
	"github.com/coordd/coordd/raftnode/internal/replica"
	"github.com/coordd/coordd/raftnode/internal/request"
	"github.com/coordd/coordd/transport/peer"
	"github.com/hashicorp/raft"
)

// CommitTimeout is how long an entry may be in flight before its outcome is unknown. Raft's futures
// do not always resolve. It must exceed an election, and a slow fsync.
const CommitTimeout = 5 * time.Second

// Log is the part of *raft.Raft that appends entries.
type Log interface {
	Apply(data []byte, timeout time.Duration) raft.ApplyFuture
	Barrier(timeout time.Duration) raft.Future
}

// Peers asks other nodes for their term and wall clock. *peer.Port implements it.
type Peers interface {
	Term(ctx context.Context, to peer.Target) (peer.TermAnswer, error)
}

// Clock is the node's source of time; see raftnode.Clock.
type Clock interface {
	Monotonic() time.Duration
	Wall() time.Time
}

// Config is what a term needs from its node. All but Founding, MarkHeldUp and SilentLeader are
// required.
type Config struct {
	Term     uint64
	Log      Log
	Peers    Peers
	Clock    Clock
	Machine  *fsm.Machine
	Progress *replica.Progress
	Arrivals *Arrivals
	Metrics  *metrics.Metrics
	Logger   *slog.Logger
	// Identity is proposed first if the state has none.
	Identity command.Identity
	// Founding returns the ops that follow Identity in that entry. It may be nil.
	Founding func(context.Context) []command.Op
	// MarkHeldUp sees each request for the log on receipt, and may encode it. It may be nil.
	MarkHeldUp func(*request.Request)
	// SilentLeader is the previous leader if it was replaced for its silence. Start does not wait for
	// its clock, unless a majority needs it or the other clocks disagree.
	SilentLeader peer.NodeID
	// MaxInFlight is how many entries may be proposed and not yet applied.
	MaxInFlight int

	// ElectionTimeout is Raft's.
	ElectionTimeout time.Duration
	// ClockTimeout is how long a majority may take to report its wall clocks.
	ClockTimeout time.Duration
	// TransferTimeout is how long Raft may reject entries because of a leadership transfer before
	// OnFatal is called.
	TransferTimeout time.Duration

	// Leads reports whether this node leads in the term, and returns its commit index.
	Leads func(term uint64) (commitIndex uint64, ok bool)
	// Voters returns the number of voters, and all of them but this node.
	Voters func() (count int, others []peer.Target)
	// Stalled reports that this node's disk hangs.
	Stalled func() bool
	// OnLost is called when the term finds that this node is not the leader.
	OnLost func()
	// OnFatal receives an error after which the process must exit.
	OnFatal func(error)

	// RaftShutdown is closed when Raft has stopped.
	RaftShutdown chan struct{}
	// Tasks counts the goroutines of the term.
	Tasks *sync.WaitGroup
}

// Term is this node's leadership of one Raft term. It is safe for concurrent use.
//
// The fields do not change after Start has returned. The mutable state is in the four parts:
//
//	Part      Changed by                           Lock
//	clock     every goroutine that reads the time  clock.mu
//	unix      the goroutine of watchClocks         unix.mu
//	proposer  the goroutine of proposer.run        none, except for the inbox
//	reader    the goroutine of reader.run          none, except for the inbox
//
// Invariants:
//   - When Start returns, the state machine has applied all entries of earlier terms, and a
//     majority of the voters has reported its clocks.
//   - Every entry that the term proposes carries config.Term, and a timestamp that is not below
//     that of the previous entry.
//   - A term that has ended never resumes. Requests that are submitted afterwards still get a
//     result.
type Term struct {
	config   Config
	began    time.Time
	clock    *replicatedClock
	unix     *unixClock
	proposer *proposer
	reader   *reader

	ctx    context.Context
	cancel context.CancelFunc
}

// Start waits until a barrier of the term is applied and Unix time is known. The term then runs
// until End is called or ctx ends. Start fails if leadership is lost meanwhile.
func Start(ctx context.Context, config Config) (*Term, error) {
	unix := newUnixClock()
	sampleCtx, stopSampling := context.WithCancel(ctx)
	var sampling sync.WaitGroup
	sampling.Go(func() { unix.learn(sampleCtx, &config) })
	defer sampling.Wait()
	defer stopSampling()
	if err := passBarrier(ctx, &config); err != nil {
		return nil, err
	}
	sampling.Wait()
	if !unix.known() {
		return nil, fmt.Errorf("term %d ended before a majority reported its clocks", config.Term)
	}
	var opening []command.Op
	if id, _ := config.Machine.Identity(); id == "" {
		opening = append(opening, config.Identity)
		if config.Founding != nil {
			opening = append(opening, config.Founding(ctx)...)
		}
	}
	t := newTerm(ctx, config, unix)
	t.proposer.opening = opening
	t.proposer.opening = append(t.proposer.opening, command.ClockOffset{})
	if state := config.Machine.Timeline(); state.CountsOutages {
		outageMs := outageBefore(t.clock.start, state, config.Arrivals, unix.sample)
		t.proposer.outagesMs = state.OutagesMs + outageMs
		warnOfOutageEstimate(&config, state, unix.sample, outageMs)
	}
	t.Go(t.proposer.run)
	t.Go(t.reader.run)
	t.Go(t.watchClocks)
	if err := t.correctUnixTime(); err != nil {
		t.End()
		return nil, err
	}
	return t, nil
}

func newTerm(ctx context.Context, config Config, unix *unixClock) *Term {
	t := &Term{config: config, began: time.Now(), unix: unix}
	t.ctx, t.cancel = context.WithCancel(ctx)
	t.clock = newReplicatedClock(config.Clock.Monotonic, config.Progress.Instant)
	t.clock.roundTrip = func() time.Duration { return min(unix.roundTrip(), config.ElectionTimeout) }
	t.proposer = newProposer(t)
	t.reader = newReader(t)
	return t
}

// passBarrier commits a barrier in the term and waits until it is applied.
func passBarrier(ctx context.Context, config *Config) error {
	barrier := config.Log.Barrier(CommitTimeout)
	passed := make(chan error, 1)
	go func() { passed <- raftfuture.Wait(barrier, config.RaftShutdown) }()
	select {
	case err := <-passed:
		if err != nil {
			return fmt.Errorf("barrier of term %d: %w", config.Term, err)
		}
	case <-time.After(CommitTimeout):
		return fmt.Errorf("barrier of term %d did not commit within %s", config.Term, CommitTimeout)
	case <-ctx.Done():
		// Raft never resolves a barrier that is still queued when it stops, so give it time to commit,
		// or to fail with the leader's lease.
		//nolint:errcheck // the term ends whatever the result of the barrier
		syncutil.WaitFor(2*config.ElectionTimeout, func() { <-passed })
		return ctx.Err()
	}
	if _, leads := config.Leads(config.Term); !leads {
		return fmt.Errorf("term %d ended before its barrier was committed", config.Term)
	}
	// Barriers and the first entry of a term never reach the state machine, so without this a read
	// would wait for their index forever.
	if indexed, ok := barrier.(raft.IndexFuture); ok {
		config.Progress.Publish(indexed.Index(), 0)
	}
	return nil
}

// Submit takes requests, which all have one class. Each one's Done is called exactly once, possibly
// before Submit returns.
func (t *Term) Submit(requests []request.Request) {
	if requests[0].Class == request.Reads {
		t.reader.submit(requests)
		return
	}
	for i := range requests {
		if t.config.MarkHeldUp != nil {
			t.config.MarkHeldUp(&requests[i])
		}
		requests[i].Encode()
	}
	t.proposer.submit(requests)
}

// Propose submits one op of the leader itself, with the priority of a keepalive. The channel
// receives the result, and need not be read.
func (t *Term) Propose(op command.Op) <-chan request.Result {
	result := make(chan request.Result, 1)
	r := request.New(request.Keepalives, 0, op)
	r.Done = func(one request.Result) { result <- one }
	t.Submit([]request.Request{r})
	return result
}

// Go runs f on a goroutine of the term. Its context ends with the term.
func (t *Term) Go(f func(context.Context)) { t.config.Tasks.Go(func() { f(t.ctx) }) }

// Backlogged reports whether each of the last few log entries was full and left commands waiting.
func (t *Term) Backlogged() bool { return t.proposer.backlogged.Load() }

// Number returns the Raft term.
func (t *Term) Number() uint64 { return t.config.Term }

// Age returns the time since the term began to serve.
func (t *Term) Age() time.Duration { return time.Since(t.began) }

// Now returns the replicated time.
func (t *Term) Now() command.Instant { return t.clock.now() }

// End ends the term without waiting for its goroutines.
func (t *Term) End() { t.cancel() }

// Ended reports whether the term has ended.
func (t *Term) Ended() bool { return t.ctx.Err() != nil }

func (t *Term) lost() {
	t.End()
	t.config.OnLost()
}

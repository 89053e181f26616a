package poolwork

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/cmd/coordd/internal/underlock"
)

// outboxSize is how many messages may wait for a command that is not reading. It is large so that a
// command can write many lookups before it reads the replies.
const outboxSize = 1 << 14

// Member is one membership of a command in a pool. It is safe for concurrent use.
type Member struct {
	cluster *client.Client
	worker  *client.Worker
	session *client.Session // the first one; a Member does not outlive it
	stderr  io.Writer
	overdue overdueReporter
	pings   pings
	certain underlock.Deadline

	input, output               *os.File // our ends of the command's streams
	commandInput, commandOutput *os.File
	outbox                      chan any

	lost     context.Context
	lose     context.CancelCauseFunc
	reading  chan struct{} // closed when the command has read its first message
	start    func()        // closes the worker's Started; it may be called again
	gone     chan struct{} // closed when the command and its descendants have exited
	owned    atomic.Int64  // partitions that were assigned and are not released
	draining atomic.Bool
	finished atomic.Bool
	crashed  atomic.Bool
	withheld sync.Map // the set of partitions that the command was not told about

	wasUnhealthy bool // only read uses it

	mu       sync.Mutex
	awaiting map[awaited]chan struct{}
}

var _ underlock.Piped = (*Member)(nil)

// Join joins a pool, and waits while the worker's ID is in use. It fails as client.Pool.Join does.
// After a success, Release closes cluster.
func Join(
	ctx context.Context, cluster *client.Client, pool client.PoolInfo, config client.WorkerConfig,
	stderr io.Writer,
) (_ *Member, err error) {
	m := &Member{
		cluster: cluster, stderr: stderr, outbox: make(chan any, outboxSize),
		gone: make(chan struct{}), awaiting: map[awaited]chan struct{}{},
		overdue: overdueReporter{timeout: pool.Settings.Drain, stderr: stderr},
		pings:   pings{timeout: pool.Settings.Drain}, reading: make(chan struct{}),
	}
	started := make(chan struct{})
	m.start = sync.OnceFunc(func() { close(started) })
	config.Started, config.Healthy = started, m.pings.healthy
	// The client's warnings are about Go handlers; the command's are reported here.
	config.Logger = slog.New(slog.NewTextHandler(stderr, &slog.HandlerOptions{Level: slog.LevelError}))
	m.lost, m.lose = context.WithCancelCause(context.Background())
	if m.commandInput, m.input, err = os.Pipe(); err == nil {
		m.output, m.commandOutput, err = os.Pipe()
	}
	var probe pipeProbe
	if err == nil {
		probe, err = newPipeProbe(m.commandInput)
	}
	if err == nil {
		if m.worker, err = cluster.Pool(pool.Name).Join(ctx, config, m); err != nil {
			probe.close()
		}
	}
	if err != nil {
		m.closePipes()
		return nil, err
	}
	m.session = m.worker.Session()
	router := m.worker.Router()
	go m.write(joined{"joined", pool.Name, config.ID, router.Incarnation(), router.Partitions()},
		probe)
	go m.read()
	go m.watch()
	return m, nil
}

// watch notices the end of the membership.
func (m *Member) watch() {
	<-m.session.Context().Done()
	if cause := context.Cause(m.session.Context()); errors.Is(cause, client.ErrLost) {
		m.lose(cause)
		m.beginClose() // the command may have a grace period, in which it must get no partitions
		return
	}
	<-m.worker.Done() // it has closed the session, so its handler has returned from everything
	err := m.worker.Err()
	if displaced, ok := errors.AsType[*client.DisplacedError](err); ok && displaced.By == "" {
		if m.lost.Err() == nil {
			fmt.Fprintf(m.stderr, "coordd: %v\n", err)
		}
	} else if !errors.Is(err, client.ErrLeft) {
		m.lose(err)
	}
	m.finish()
}

// finish gives the command the grace period to exit by itself.
func (m *Member) finish() { m.finished.Store(true) }

// Left implements underlock.Lock.
func (m *Member) Left() time.Duration { return m.certain.Left(m.remaining, m.isReserved) }

// isReserved reports whether the membership was lost, but keeps its partitions until its deadline.
func (m *Member) isReserved() bool {
	// The session ends a moment before watch notices it.
	cause := cmp.Or(context.Cause(m.lost), context.Cause(m.session.Context()))
	lost, ok := errors.AsType[*client.LostError](cause)
	return ok && lost.Reserved
}

// remaining returns how long the membership certainly lasts, or 0 after its loss.
func (m *Member) remaining() time.Duration {
	remaining := m.session.Remaining()
	switch {
	case m.lost.Err() != nil && !m.isUnresponsive(): // that one has time for its grace period
		return 0
	case remaining == 0 && m.owned.Load() == 0 &&
		errors.Is(context.Cause(m.session.Context()), client.ErrClosed):
		return m.session.TTL() // the worker has handed everything over, so there is no deadline
	}
	return remaining
}

// Lost implements underlock.Lock.
func (m *Member) Lost() context.Context { return m.lost }

// Release implements underlock.Lock. Partitions that the command still had go to other workers, or
// are reserved for the worker's Grace.
func (m *Member) Release(ctx context.Context) error {
	m.lose(client.ErrClosed)
	m.beginClose() // first, or the handler's return would let the worker join again
	close(m.gone)
	m.closePipes()
	return errors.Join(m.worker.Close(ctx), m.cluster.Close())
}

// beginClose keeps the worker from joining again. Its session is closed only when the command has
// released its partitions or is gone.
func (m *Member) beginClose() {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	if m.crashed.Load() || m.isUnresponsive() {
		_ = m.worker.Abort(ended)
	} else {
		_ = m.worker.Close(ended)
	}
}

// Crashed implements underlock.Piped.
func (m *Member) Crashed() { m.crashed.Store(true) }

func (m *Member) closePipes() {
	for _, end := range []*os.File{m.input, m.output, m.commandInput, m.commandOutput} {
		_ = end.Close() // it may be nil or closed already
	}
}

// Streams implements underlock.Piped.
func (m *Member) Streams() (stdin, stdout *os.File) { return m.commandInput, m.commandOutput }

// Drain implements underlock.Piped. The first call makes the worker leave the pool.
func (m *Member) Drain() bool {
	if m.draining.Swap(true) || m.finished.Load() {
		return false
	}
	go func() { _ = m.worker.Leave(m.lost) }() // watch sees the result
	return true
}

// Finished implements underlock.Piped.
func (m *Member) Finished() bool { return m.finished.Load() }

// Dismissed implements underlock.Piped.
func (m *Member) Dismissed() bool {
	select {
	case <-m.worker.Done():
		return true
	default:
		return false
	}
}

// Credentials let the next membership take this one over. Call it only after Release.
func (m *Member) Credentials() client.Credentials { return m.worker.Credentials() }

// Final returns why the command must not join again after a loss, or nil if it may.
func (m *Member) Final() error {
	cause := context.Cause(m.lost)
	if _, displaced := errors.AsType[*client.DisplacedError](cause); displaced {
		return cause
	}
	if m.draining.Load() {
		return errors.New("the worker was asked to leave")
	}
	return nil
}

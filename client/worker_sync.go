package client

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/coordd/coordd/client/internal/conn"
	"github.com/coordd/coordd/client/internal/membership"
	"github.com/coordd/coordd/transport/resp/wire"
)

// reportRepeat is the pause before a worker repeats what the cluster has not confirmed.
const reportRepeat = 5 * time.Second

// exchange is a request of a worker with its result.
type exchange struct {
	request membership.Request
	answer  wire.Value
	on      *conn.Conn // gets the push when the assignment changes
	err     error
}

// serve keeps the worker in line with its assignment, and returns why the membership has ended.
func (w *Worker) serve() error {
	ctx, stop := context.WithCancel(w.session.ctx)
	defer stop()
	w.serving.Go(func() { w.reportLoads(ctx) })
	w.serving.Go(func() { w.awaitStart(ctx) })
	attempt := 0
	for last := w.first; ; {
		err := w.take(last)
		if ended := w.endOfMembership(err); ended != nil {
			return ended
		}
		if err == nil {
			attempt = 0
		} else {
			w.log.waiting(slog.LevelError, "a request of the worker failed; retrying", "error", err)
			attempt++
			_ = pause(w.session.ctx, attempt) // awaitRequest sees why
		}
		request, ended := w.awaitRequest(last.on)
		if ended != nil {
			return ended
		}
		last = w.send(w.session.ctx, w.session, request)
	}
}

// errMembershipEnded stands for a reply with the state "left".
var errMembershipEnded = errors.New("the worker has released all its partitions")

// endOfMembership returns why the membership has ended, or nil. err is the result of a request.
func (w *Worker) endOfMembership(err error) error {
	switch {
	case w.ctx.Err() != nil:
		return context.Cause(w.ctx)
	case w.session.err() != nil:
		return w.session.err()
	case hasCode(err, "NOSESSION"):
		return w.session.lostByAnswer(err)
	case hasCode(err, "NOWORKER") || errors.Is(err, errMembershipEnded):
		return w.leftOrDisplaced(err)
	case hasCode(err, "NOPOOL"):
		return &PoolChangedError{Pool: w.pool.name, Incarnation: w.router.Incarnation()}
	}
	return nil
}

// leftOrDisplaced returns why the session is no longer a worker.
func (w *Worker) leftOrDisplaced(err error) error {
	if w.mayHaveLeft() {
		return ErrLeft
	}
	displaced := &DisplacedError{Pool: w.pool.name, Worker: w.config.ID, cause: err}
	info, unknown := w.pool.Info(w.session.ctx)
	for _, other := range info.Workers {
		if unknown == nil && other.ID == w.config.ID && other.Session != w.session.id {
			displaced.By = other.Session
		}
	}
	return displaced
}

func (w *Worker) mayHaveLeft() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.state.MayHaveLeft()
}

// update passes an event to the state, and wakes the worker's goroutine.
func (w *Worker) update(event func(*membership.State)) {
	w.mu.Lock()
	event(w.state)
	w.mu.Unlock()
	w.hurry()
}

func (w *Worker) nextRequest() (request membership.Request, needed bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.pushed.Swap(false) {
		w.state.Outdate()
	}
	return w.state.Next()
}

// awaitRequest waits until a request is needed, or returns why the membership has ended. on is the
// connection of the last request, and nil if that had none.
func (w *Worker) awaitRequest(on *conn.Conn) (membership.Request, error) {
	var broken, leaving <-chan struct{}
	if on != nil {
		broken, leaving = on.Broken(), on.Leaving()
	}
	for answered := time.Now(); ; {
		if ended := w.endOfMembership(nil); ended != nil {
			return membership.Request{}, ended
		}
		if request, needed := w.nextRequest(); needed {
			return request, nil
		}
		poll := w.session.TTL()
		w.mu.Lock()
		if w.state.Unconfirmed() {
			poll = min(poll, reportRepeat)
		}
		w.mu.Unlock()
		select {
		case <-w.wake:
		case <-broken:
			w.update((*membership.State).Outdate)
		case <-leaving:
			w.update((*membership.State).Outdate)
		case <-time.After(poll - time.Since(answered)):
			w.update((*membership.State).Poll)
		case <-w.session.ctx.Done():
		case <-w.ctx.Done():
		}
	}
}

// send sends a request of a membership until it is answered or its attempts are used up.
func (w *Worker) send(ctx context.Context, s *Session, request membership.Request) exchange {
	words := []string{"POOL.SYNC", w.pool.name, w.config.ID, "SESSION", s.id, s.secret}
	if request.Restart {
		words[0] = "POOL.LEAVE"
		words = append(words, "RESTART", milliseconds(w.keep))
	}
	c, result := w.pool.client, exchange{request: request}
	how := c.repeated().harmlessIfLate().in(s)
	encoded := call{request: wire.AppendRequest(nil, append(words, request.Report.Words()...)...)}
	result.answer, _, result.err = c.persist(ctx, how, func() (wire.Value, bool, error) {
		attempt := c.newAttempt(how, &encoded)
		c.attempt(ctx, how, attempt)
		result.on = attempt.On
		return attempt.Answer, attempt.Sent, attempt.Err
	})
	if result.err != nil {
		result.err = fmt.Errorf("pool %q: %w", w.pool.name, result.err)
	}
	return result
}

// take passes the result of a request to the state, and carries out what follows from it.
func (w *Worker) take(result exchange) error {
	f := wire.FieldsOf(result.answer)
	// The user's logger may block or call the worker, so it runs without the lock.
	if wait := f.Duration("wait_ms"); wait > 0 {
		w.log.waiting(slog.LevelWarn,
			"waiting for a share, because this worker or the one it replaces has failed repeatedly",
			"remaining", wait.Round(time.Second))
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case result.err != nil:
		w.state.Failed(Definite(result.err))
		return result.err
	case result.request.Restart || f.Text("state") == "left":
		w.state.Left()
		return errMembershipEnded
	}
	actions, err := w.state.Answered(assignmentOf(result.answer))
	if err != nil {
		return fmt.Errorf("pool %q: %w", w.pool.name, err)
	}
	w.act(actions)
	w.setReportInterval(f.Duration("report_ms"))
	return nil
}

func assignmentOf(answer wire.Value) membership.Assignment {
	f := wire.FieldsOf(answer)
	a := membership.Assignment{
		Epoch: f.Text("epoch"), Partitions: f.Count("partitions"),
	}
	number := func(value wire.Value) int64 {
		n, _ := value.Int()
		return n
	}
	token := func(value wire.Value) uint64 { return uint64(max(0, number(value))) }
	for row := f.List("owned"); len(row) >= 2; row = row[2:] {
		a.Owned = append(a.Owned, membership.Pair{Partition: int(number(row[0])), Value: token(row[1])})
	}
	for _, partition := range f.List("draining") {
		a.Draining = append(a.Draining, int(number(partition)))
	}
	for row := f.List("preparing"); len(row) >= 5; row = row[5:] {
		a.Incoming = append(a.Incoming, membership.Incoming{
			Partition: int(number(row[0])), Token: token(row[1]),
			Owner: string(row[2].Text), Address: string(row[3].Text), Awaited: number(row[4]) == 0,
		})
	}
	return a
}

// workerRegistry finds the workers that a push concerns. The zero value is ready to use.
type workerRegistry struct {
	mu      sync.Mutex
	workers map[workerName][]*Worker // several during a takeover within one process
}

type workerName struct{ pool, id string }

// add registers a worker until it ends.
func (r *workerRegistry) add(w *Worker) {
	name := workerName{w.pool.name, w.config.ID}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.workers == nil {
		r.workers = map[workerName][]*Worker{}
	}
	r.workers[name] = append(r.workers[name], w)
	context.AfterFunc(w.ctx, func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.workers[name] = slices.DeleteFunc(r.workers[name], func(x *Worker) bool { return x == w })
		if len(r.workers[name]) == 0 {
			delete(r.workers, name)
		}
	})
}

// notify handles the push [sync, pool, id]. It does not wait for a worker's mutex.
func (r *workerRegistry) notify(pool, id string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, w := range r.workers[workerName{pool, id}] {
		w.pushed.Store(true)
		w.hurry()
	}
}

package client

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"sync"
	"time"

	"github.com/coordd/coordd/client/internal/lifecycle"
	"github.com/coordd/coordd/ring"
	"github.com/coordd/coordd/transport/resp/wire"
)

// stuckTimeout is how long work may outlast its membership before the worker ends with ErrStuck.
const stuckTimeout = 30 * time.Second

// run is the worker's goroutine.
func (w *Worker) run() {
	defer close(w.done)
	var watchers sync.WaitGroup
	stop := make(chan struct{})
	watchers.Go(func() { w.logSlowCalls(stop) })
	watchers.Go(w.watchRouter)
	w.err = w.serveMemberships()
	w.end(w.err)
	close(stop)
	w.router.Close()
	watchers.Wait()
	if !errors.Is(w.err, ErrLeft) && !errors.Is(w.err, ErrClosed) {
		w.log.Warn("the worker has ended", "error", w.err)
	}
}

// watchRouter ends the worker when its pool is gone. A pool of another cluster can have the same
// incarnation, so the worker itself may not notice.
func (w *Worker) watchRouter() {
	<-w.router.Done()
	err := w.router.Err()
	if _, changed := errors.AsType[*PoolChangedError](err); changed {
		w.end(err)
	} else if !errors.Is(err, ErrClosed) {
		w.log.Error("the worker's router has ended; hand-overs may take a session TTL", "error", err)
	}
}

// serveMemberships serves one membership after another, and returns why the worker ends.
func (w *Worker) serveMemberships() error {
	for {
		err := w.serve()
		w.loseAll(err)
		if w.mayRejoin(err) {
			w.log.Warn("the session was lost; joining again when all work has returned", "error", err)
		}
		if !w.awaitWork(err) {
			w.retireSession(lifecycle.WorkerFailed)
			return fmt.Errorf("%w: %w", ErrStuck, err)
		}
		if !w.mayRejoin(err) {
			w.end(err)
			w.closeSession()
			return err
		}
		// All work of the old membership has stopped, so it may be ended at once.
		if err := w.rejoin(w.Credentials()); err != nil {
			return err
		}
	}
}

// awaitWork waits for the work of a membership that ended with cause, and reports whether it has
// returned. Only a worker that expects its work to be cancellable gives up.
func (w *Worker) awaitWork(cause error) bool {
	var timeout <-chan time.Time
	if (w.config.CancelAfter > 0 || w.runsFunc()) && !errors.Is(cause, ErrClosed) {
		timeout = time.After(stuckTimeout)
	}
	returned := make(chan struct{})
	go func() {
		w.serving.Wait()
		close(returned)
	}()
	select {
	case <-returned:
		return true
	case <-timeout:
		return false
	}
}

// mayRejoin reports whether only the session was lost.
func (w *Worker) mayRejoin(err error) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	var lost *LostError
	return errors.As(err, &lost) && w.ctx.Err() == nil && w.parting == partingNot
}

// rejoin joins with a new session, as often as it takes, unless the worker is asked to leave meanwhile: it has nothing then.
func (w *Worker) rejoin(predecessor Credentials) error {
	ctx, giveUp := context.WithCancelCause(w.ctx)
	defer giveUp(nil)
	if !w.begins(giveUp) {
		return ErrLeft
	}
	defer w.begins(nil)
	for attempt := 1; ; attempt++ {
		err := w.enroll(ctx, predecessor)
		var changed *PoolChangedError
		switch {
		case err == nil:
			return nil
		case errors.As(err, &changed):
			return err
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case hasCode(err, "NOPOOL"):
			return &PoolChangedError{Pool: w.pool.name, Incarnation: w.router.Incarnation()}
		}
		w.log.waiting(slog.LevelWarn, "cannot join the pool; retrying", "error", err)
		if pause(ctx, attempt) != nil {
			return context.Cause(ctx)
		}
	}
}

// begins notes how joining again is given up, unless the worker has been asked to leave.
func (w *Worker) begins(giveUp context.CancelCauseFunc) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.giveUp = giveUp
	return w.parting == partingNot
}

func (w *Worker) loseAll(cause error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, h := range w.held {
		w.lose(h, cause)
	}
	for _, p := range w.preparing {
		p.end(cause)
	}
}

// serve keeps what the worker serves equal to what the cluster says, until the membership ends, and tells why it did.
func (w *Worker) serve() error {
	reporting, stopReporting := context.WithCancel(w.session.ctx)
	defer stopReporting()
	report := w.words("POOL.REPORT")
	w.serving.Go(func() { w.reportLoads(reporting, report) })
	w.serving.Go(func() { w.reportStart(reporting) })
	attempt := 0
	for {
		err := w.settle()
		switch {
		case w.ctx.Err() != nil:
			return context.Cause(w.ctx)
		case w.session.err() != nil:
			return w.session.err()
		case hasCode(err, "NOSESSION"):
			return w.session.lostByAnswer(err)
		case hasCode(err, "NOWORKER"):
			return w.membershipEnded(err)
		case hasCode(err, "NOPOOL"):
			return &PoolChangedError{Pool: w.pool.name, Incarnation: w.router.Incarnation()}
		case errors.Is(err, ErrLeft):
			return err
		case err != nil:
			w.log.waiting(slog.LevelError, "a request of the worker failed; retrying", "error", err)
			attempt++
			_ = pause(w.session.ctx, attempt) // the loop sees why
			continue
		}
		attempt = 0
		w.await()
	}
}

// await waits until there may be something to do. What the cluster says is asked for now and then even if nothing was heard.
func (w *Worker) await() {
	select {
	case <-w.wake:
	case <-time.After(w.session.TTL()):
		w.mu.Lock()
		w.stale = true
		w.mu.Unlock()
	case <-w.session.ctx.Done():
	case <-w.ctx.Done():
	}
}

// settle does what there is to do: hand over what has stopped, end if that is wanted, and see what the cluster says.
func (w *Worker) settle() error {
	if err := w.acknowledge(); err != nil {
		return err
	}
	if err := w.depart(); err != nil {
		return err
	}
	w.reportReady()
	w.mu.Lock()
	stale := w.stale
	w.stale = false
	w.mu.Unlock()
	if !stale {
		return nil
	}
	answer, err := w.pool.askHarmlessIfLate(w.session.ctx, w.words("POOL.ASSIGNMENT")...)
	if err == nil {
		err = w.obey(answer)
	}
	if err != nil {
		w.mu.Lock()
		w.stale = true
		w.mu.Unlock()
	}
	return err
}

// words begin a command of the worker's membership.
func (w *Worker) words(command string) []string {
	return []string{command, w.pool.name, w.config.ID, "SESSION", w.session.id, w.session.secret}
}

const maxReturns = 2 * 2048 // words of one acknowledgement; the cluster takes 4096 pairs

// acknowledge hands partitions over on which all work has stopped. Twice has the effect of once.
func (w *Worker) acknowledge() error {
	for {
		w.mu.Lock()
		returns := w.returns[:min(len(w.returns), maxReturns)]
		w.mu.Unlock()
		if len(returns) == 0 {
			return nil
		}
		words := append(w.words("POOL.ACK"), returns...)
		if _, err := w.pool.askHarmlessIfLate(w.session.ctx, words...); err != nil {
			return err
		}
		w.mu.Lock()
		w.returns = w.returns[len(returns):]
		w.mu.Unlock()
	}
}

// depart ends the membership if that is wanted.
func (w *Worker) depart() error {
	w.mu.Lock()
	how, keep := w.parting, w.keep
	held := len(w.held)
	if how == partingAway {
		for _, h := range w.held {
			w.revoke(h)
		}
	}
	w.mu.Unlock()
	switch {
	case how == partingLeave && !w.leaving:
		if err := w.sendLeave(); err != nil {
			return err
		}
		w.leaving = true
		w.mu.Lock()
		w.stale = true
		w.mu.Unlock()
	case how == partingAway && held == 0:
		if err := w.sendLeave("RESTART", milliseconds(keep)); err != nil {
			return err
		}
		return ErrLeft
	}
	return nil
}

// sendLeave sends POOL.LEAVE. If an attempt whose reply was lost has ended the membership, the next
// one finds no worker, which must not be taken for an eviction.
func (w *Worker) sendLeave(options ...string) error {
	_, err := w.pool.askHarmlessIfLate(w.session.ctx, append(w.words("POOL.LEAVE"), options...)...)
	w.mayBeGone = w.mayBeGone || err != nil && !Definite(err)
	return err
}

// obey makes the worker serve what an assignment says.
func (w *Worker) obey(answer wire.Value) error {
	f := wire.FieldsOf(answer)
	pairs := f.List("owned")
	owned := make(map[int]uint64, len(pairs)/2)
	w.mu.Lock()
	defer w.mu.Unlock()
	if f.Text("epoch") != w.epoch || f.Count("partitions") != w.partitions ||
		w.partitions > ring.MaxPartitions {
		return fmt.Errorf("pool %q: the assignment is of membership %s with %d partitions; "+
			"this is %s with %d",
			w.pool.name, f.Text("epoch"), f.Number("partitions"), w.epoch, w.partitions)
	}
	for at := 0; at+1 < len(pairs); at += 2 {
		partition, _ := pairs[at].Int()
		token, _ := pairs[at+1].Int()
		if partition < 0 || partition >= int64(w.partitions) || token <= 0 {
			return fmt.Errorf("pool %q: an assignment of partition %d of %d with token %d makes no sense", w.pool.name, partition, w.partitions, token)
		}
		owned[int(partition)] = uint64(token)
	}
	for partition, h := range w.held {
		if token := owned[partition]; token != h.token {
			w.lose(h, &LostError{Session: w.session.id, Name: w.pool.name + "/" + strconv.Itoa(partition), Token: h.token, Reason: LossReassigned})
		}
	}
	for partition, token := range owned {
		if w.held[partition] == nil && token > w.released[partition] && w.parting != partingAway {
			w.assign(partition, token)
		}
	}
	for _, told := range f.List("draining") {
		if partition, _ := told.Int(); w.held[int(partition)] != nil {
			w.revoke(w.held[int(partition)])
		}
	}
	w.setReportInterval(f.Duration("report_ms"))
	return w.obeyPreparations(f.List("preparing"))
}

// membershipEnded tells why the session is no worker any more.
func (w *Worker) membershipEnded(err error) error {
	if w.leaving || w.mayBeGone {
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

package client

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/coordd/coordd/client/internal/lifecycle"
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
	if w.config.Healthy != nil {
		watchers.Go(w.checkHealth)
	}
	if f, is := w.handler.(*funcHandler); is {
		watchers.Go(func() { w.countFailing(f.health) })
	}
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
		w.log.Error("the worker's router has ended; refusals may name former owners", "error", err)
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

// loseAll ends the work of a membership. It may be called again.
func (w *Worker) loseAll(cause error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.loseAllLocked(cause)
}

func (w *Worker) loseAllLocked(cause error) {
	for _, h := range w.held {
		h.end(cause) // first, so that this is the cause that the work sees
	}
	for _, p := range w.preparing {
		p.end(cause)
	}
	w.act(w.state.End())
}

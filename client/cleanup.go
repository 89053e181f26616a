package client

import (
	"context"
	"errors"
	"fmt"
)

// cleanUp runs a cancel or a release that its caller does not wait for. Client.Close waits for it,
// and so do later acquires of the owner: the cluster would answer them with the very hold that is
// about to end. owner is empty if it cannot be used again. undo must return when the session ends.
func (s *Session) cleanUp(owner string, undo func()) {
	if owner == "" {
		s.client.finishBeforeClose(undo)
		return
	}
	done := make(chan struct{})
	s.owners.mu.Lock()
	previous := s.owners.cleanups[owner]
	s.owners.cleanups[owner] = done
	s.owners.mu.Unlock()
	started := s.client.finishBeforeClose(func() {
		defer close(done)
		undo()
		if previous != nil {
			<-previous
		}
		s.owners.mu.Lock()
		defer s.owners.mu.Unlock()
		if s.owners.cleanups[owner] == done {
			delete(s.owners.cleanups, owner)
		}
	})
	if !started {
		close(done)
	}
}

// awaitCleanups waits for the calls of cleanUp that were made for the owner of an acquire.
func (s *Session) awaitCleanups(ctx context.Context, a *acquisition) error {
	if !a.named {
		return nil
	}
	s.owners.mu.Lock()
	done := s.owners.cleanups[a.owner]
	s.owners.mu.Unlock()
	if done == nil {
		return nil
	}
	return s.awaitBeforeAcquire(ctx, a.names[0], done)
}

// awaitBeforeAcquire waits for a channel on behalf of an acquire that has not been sent.
func (s *Session) awaitBeforeAcquire(ctx context.Context, name string, done <-chan struct{}) error {
	select {
	case <-done:
		return nil
	case <-s.ctx.Done():
		return fmt.Errorf("lock %q in session %s: %w", name, s.id, context.Cause(s.ctx))
	case <-ctx.Done():
		return &waitError{name: name, cause: context.Cause(ctx), definite: true}
	}
}

// finishBeforeClose is like work, but Close keeps the connection open for the function, for at most
// one AttemptTimeout.
func (c *Client) finishBeforeClose(background func()) bool {
	if !c.awaitAtClose() {
		return c.work(background)
	}
	started := c.work(func() {
		defer c.releasing.Done()
		background()
	})
	if !started {
		c.releasing.Done()
	}
	return started
}

// requestAtShutdown sends a request that frees a hold by its ID, whether or not ctx has ended. It
// waits for the reply until the deadline of ctx. A cancellation, which is how services are told to
// stop, leaves it one more AttemptTimeout.
func (c *Client) requestAtShutdown(ctx context.Context, arguments ...string) error {
	return c.sendAtShutdown(ctx, func(ctx context.Context, how patience) error {
		_, _, err := c.request(ctx, how.harmlessIfLate(), arguments...)
		return err
	})
}

// sendAtShutdown is requestAtShutdown for a request that a function sends.
func (c *Client) sendAtShutdown(
	ctx context.Context, send func(context.Context, patience) error,
) error {
	how := c.repeated()
	how.insists = true
	if ctx.Err() != nil {
		how.timeout = c.options.AttemptTimeout / 2 // leaves time for a second node
	}
	result := make(chan error, 1)
	sending, stop := context.WithCancelCause(c.ctx)
	unregister := context.AfterFunc(ctx, func() {
		if wait(sending, c.options.AttemptTimeout) == nil {
			stop(context.Cause(ctx))
		}
	})
	finished := func() { unregister(); stop(nil) }
	if !c.finishBeforeClose(func() {
		defer finished()
		result <- send(sending, how)
	}) {
		finished()
		return &UnreachableError{Cause: ErrClosed}
	}
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
	}
	if errors.Is(ctx.Err(), context.Canceled) {
		return <-result
	}
	return &UnreachableError{Attempts: 1, Sent: true, Cause: context.Cause(ctx)}
}

// awaitAtClose makes Close wait for one more release, unless it has been called already.
func (c *Client) awaitAtClose() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closing {
		c.releasing.Add(1)
	}
	return !c.closing
}

var errReleasesPending = errors.New("the cluster did not confirm all releases in " +
	"time; those locks may stay held until the TTLs of their sessions have passed")

// flushReleases waits for the pending releases and cancels, for at most one AttemptTimeout.
func (c *Client) flushReleases() error {
	c.mu.Lock()
	c.closing = true
	c.mu.Unlock()
	c.conns.Flush()
	return c.await(&c.releasing, errReleasesPending)
}

package scenarios

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/client/guard"
	"github.com/coordd/coordd/internal/testkit"
)

// These suffixes complete the names under which the counter is written.
const (
	lockSuffix     = "lock"
	electionSuffix = "election"
	poolSuffix     = "pool"
)

func (l *lifetime) addRows(ctx context.Context) (err error) {
	for _, suffix := range []string{lockSuffix, electionSuffix, poolSuffix} {
		err = errors.Join(err, l.Judge.AddLock(ctx, l.lock+suffix))
	}
	return err
}

// acquireFences takes the lock, wins the election and gets the pool's partition. It releases none
// of them, so the next procedure finds them held.
func (l *lifetime) acquireFences(ctx context.Context) ([]guard.Fence, error) {
	conn, err := client.Dial(ctx, client.Options{Endpoints: l.serving.listEndpoints()})
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close() }()
	session, err := conn.OpenSession(ctx, client.SessionOptions{TTL: l.TTL})
	if err != nil {
		return nil, err
	}
	held, err := session.Lock(ctx, l.lock+lockSuffix)
	if err != nil {
		return nil, err
	}
	leader, err := conn.Election(l.lock+electionSuffix).Campaign(ctx, session, "")
	if err != nil {
		return nil, err
	}
	partition, err := l.acquirePartition(ctx, conn.Pool(l.lock+poolSuffix))
	return []guard.Fence{guard.Of(held), guard.Of(leader.Held), partition}, err
}

// idleHandler is a worker that has nothing to load or save.
type idleHandler struct{}

func (idleHandler) OnAssigned(context.Context, int, uint64) {}
func (idleHandler) OnRevoked(context.Context, int, uint64)  {}

func (l *lifetime) acquirePartition(ctx context.Context, pool *client.Pool) (guard.Fence, error) {
	if _, err := pool.Create(ctx, client.PoolSettings{Partitions: 1, Debounce: -1}); err != nil {
		return guard.Fence{}, err
	}
	l.workers++
	worker, err := pool.Join(ctx, client.WorkerConfig{
		ID: fmt.Sprint("worker-", l.workers), Session: client.SessionOptions{TTL: l.TTL},
	}, idleHandler{})
	for err == nil {
		if token, owned := worker.Owned()[0]; owned {
			return guard.New(pool.Name(), token)
		}
		err = errors.Join(worker.Err(), testkit.Sleep(ctx, 10*time.Millisecond))
	}
	return guard.Fence{}, err
}

// incrementCounter writes under each fence, and fails unless the result is the expected one.
func (l *lifetime) incrementCounter(ctx context.Context, fences []guard.Fence, refuse bool) error {
	for _, fence := range fences {
		err := l.Judge.Increment(ctx, l.lock, fence, l.guarded && !l.Sabotage)
		switch {
		case refuse && errors.Is(err, guard.ErrStale):
			l.result.StaleRefused++
		case err != nil:
			return err
		case refuse:
			return fmt.Errorf("the guard accepted %v", fence)
		default:
			l.increments++
		}
	}
	return nil
}

// checkHolders requires that new holders can write, and that all earlier ones then cannot. It goes
// by the order of the grants, because the order of the tokens is what it tests.
func (l *lifetime) checkHolders(ctx context.Context) error {
	fences, err := l.acquireFences(ctx)
	if err != nil {
		return err
	}
	if err := l.incrementCounter(ctx, fences, false); err != nil {
		return fmt.Errorf("new holders: %w", err)
	}
	if err := l.incrementCounter(ctx, l.former, l.guarded); err != nil {
		return fmt.Errorf("former holders: %w", err)
	}
	l.former = append(l.former, fences...)
	counter, _, err := l.Judge.Pair(ctx, l.lock)
	if err == nil && counter != l.increments {
		return fmt.Errorf("the counter is %d after %d accepted increments", counter, l.increments)
	}
	return err
}

// expectRefusals requires that the serving cluster's tokens are too low for the guard.
func (l *lifetime) expectRefusals(ctx context.Context) error {
	fences, err := l.acquireFences(ctx)
	if err != nil {
		return err
	}
	if err := l.incrementCounter(ctx, fences, l.guarded); err != nil {
		return fmt.Errorf("holders before the raise: %w", err)
	}
	return nil
}

package client_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/internal/testkit/testsize"
)

// contextUser calls f once, with a context that the package gives to work under a lock.
type contextUser func(l *lockerTest, f func(context.Context))

func asWork(f func(context.Context)) func(context.Context, uint64) error {
	return func(ctx context.Context, _ uint64) error {
		f(ctx)
		return nil
	}
}

func onePartition(l *lockerTest) *client.Pool {
	pool := l.locker.Client().Pool("jobs")
	result(pool.Create(l.t.Context(), client.PoolSettings{Partitions: 1}))
	return pool
}

// The errors of these calls report the loss, which other tests check.
var contextUsers = map[string]contextUser{
	"Do": func(l *lockerTest, f func(context.Context)) {
		_ = l.locker.Do(l.t.Context(), "job", asWork(f))
	},
	"Do inside a lock of another session": func(l *lockerTest, f func(context.Context)) {
		long := result(l.locker.Client().OpenSession(l.t.Context(),
			client.SessionOptions{TTL: time.Hour}))
		_ = l.locker.Do(l.t.Context(), "job", func(ctx context.Context, _ uint64) error {
			return long.Do(ctx, "job:inner", asWork(f))
		})
	},
	"MaxHold": func(l *lockerTest, f func(context.Context)) {
		long := result(l.locker.Client().OpenSession(l.t.Context(),
			client.SessionOptions{TTL: time.Hour}))
		_ = long.Do(l.t.Context(), "job", asWork(f), client.MaxHold(10*time.Second))
	},
	"Once": func(l *lockerTest, f func(context.Context)) {
		_, _ = l.locker.Once(l.t.Context(), "job", "1", asWork(f))
	},
	"Held": func(l *lockerTest, f func(context.Context)) {
		held := result(l.locker.Mutex("job").Lock(l.t.Context()))
		f(held.Context())
		_ = held.Release(l.t.Context())
	},
	"Session": func(l *lockerTest, f func(context.Context)) {
		f(result(l.locker.Client().OpenSession(l.t.Context(), client.SessionOptions{})).Context())
	},
	"Lease": func(l *lockerTest, f func(context.Context)) {
		f(result(l.locker.Client().TryLease(l.t.Context(), "job", 10*time.Second)).Context())
	},
	"Election.Run": func(l *lockerTest, f func(context.Context)) {
		running, stop := context.WithCancel(l.t.Context())
		defer stop()
		_ = l.locker.Client().Election("job").Run(running, client.SessionOptions{}, "",
			func(ctx context.Context, _ *client.Leadership) error {
				defer stop()
				f(ctx)
				return nil
			})
	},
	"Worker.Do": func(l *lockerTest, f func(context.Context)) {
		worker := result(onePartition(l).Join(l.t.Context(), client.WorkerConfig{ID: "w"}, nil))
		_ = worker.Do(l.t.Context(), "key", asWork(f))
		must(worker.Close(l.t.Context()))
	},
	"Pool.Run": func(l *lockerTest, f func(context.Context)) {
		running, stop := context.WithCancel(l.t.Context())
		defer stop()
		_ = onePartition(l).Run(running, client.WorkerConfig{ID: "w"},
			func(ctx context.Context, _ int, _ uint64) error {
				if running.Err() == nil {
					defer stop()
					f(ctx)
				}
				return nil
			})
	},
}

// The clock jumps while no timer can fire, as it does in a pause of the process.
func TestContextReportsPassedDeadlineAtOnce(t *testing.T) {
	t.Parallel()
	questions := map[string]func(context.Context) bool{
		"Err":   func(ctx context.Context) bool { return ctx.Err() != nil },
		"Cause": func(ctx context.Context) bool { return context.Cause(ctx) != nil },
		"Done": func(ctx context.Context) bool {
			select {
			case <-ctx.Done():
				return true
			default:
				return false
			}
		},
	}
	for name, use := range contextUsers {
		for question, hasEnded := range questions {
			testsize.Sample(t, name+"/"+question, func(t *testing.T) {
				t.Parallel()
				withLocker(t, func(t *testing.T, l *lockerTest) {
					l.start(featureUser)
					called := false
					use(l, func(ctx context.Context) {
						called = true
						l.suspended.Add(int64(5 * time.Second))
						if hasEnded(ctx) {
							t.Errorf("ended before the deadline: %v", context.Cause(ctx))
						}
						l.suspend()
						if !hasEnded(ctx) || !errors.Is(context.Cause(ctx), client.ErrLost) {
							t.Errorf("after the deadline, the cause is %v", context.Cause(ctx))
						}
					})
					if !called {
						t.Error("the work did not run")
					}
				})
			})
		}
	}
}

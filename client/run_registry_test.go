package client_test

import (
	"context"
	"testing"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/internal/testkit/testsize"
)

func TestCloseWithoutADeadlineReturnsInsideACancelledElection(t *testing.T) {
	t.Parallel()
	withLocker(t, func(t *testing.T, l *lockerTest) {
		l.start(electionUser)
		ctx, cancel := context.WithCancel(t.Context())
		must(l.locker.Client().Election("job").Run(ctx, client.SessionOptions{}, "",
			func(ctx context.Context, _ *client.Leadership) error {
				cancel()
				closed := make(chan error, 1)
				go func() { closed <- l.locker.Close(context.WithoutCancel(ctx)) }()
				select {
				case err := <-closed:
					if err == nil {
						t.Error("Close reported a hand-over while the function was running")
					}
				case <-time.After(time.Minute):
					t.Error("Close and the function wait for each other")
				}
				l.wantTaken("job", true)
				return nil
			}))
		l.wantTaken("job", false)
	})
}

func TestCloseWaitsForASlowElection(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for _, c := range []struct{ work, deadline time.Duration }{
		{3 * time.Second, 0}, {29 * time.Second, 0}, {5 * time.Minute, 6 * time.Minute},
	} {
		withLocker(t, func(t *testing.T, l *lockerTest) {
			l.start(electionUser)
			closing := t.Context()
			if c.deadline > 0 {
				closing = timeout(t, c.deadline)
			}
			ctx, cancel := context.WithCancel(t.Context())
			closed := make(chan error, 1)
			must(l.locker.Client().Election("job").Run(ctx, client.SessionOptions{}, "",
				func(context.Context, *client.Leadership) error {
					cancel()
					go func() { closed <- l.locker.Close(closing) }()
					time.Sleep(c.work)
					return nil
				}))
			l.want(<-closed, nil)
		})
	}
}

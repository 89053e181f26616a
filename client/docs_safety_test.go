package client_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/client/clienttest"
	"github.com/coordd/coordd/internal/testkit/testsize"
)

// reportKey is the context key of a function that writeReport calls as its work.
type reportKey struct{}

func withReport(ctx context.Context, work func(context.Context) error) context.Context {
	return context.WithValue(ctx, reportKey{}, work)
}

const reportLock = "nightly-report"

// docsExample is a function of docs/client.md that calls writeReport under a lock.
type docsExample struct {
	lock string
	call func(context.Context, *client.Locker) error
}

var docsExamples = map[string]docsExample{
	"report":         {reportLock, report},
	"reportWithLock": {reportLock, reportWithLock},
	"reportInTime":   {reportLock, reportInTime},
	"reportQuickly": {reportLock, func(ctx context.Context, l *client.Locker) error {
		return reportQuickly(ctx, l, reportLock)
	}},
	"reportByPolling": {reportLock, func(ctx context.Context, l *client.Locker) error {
		return reportByPolling(ctx, l, reportLock)
	}},
	"transfer": {"b", func(ctx context.Context, l *client.Locker) error {
		return transfer(ctx, l, "a", "b")
	}},
	"transferNested": {"b", func(ctx context.Context, l *client.Locker) error {
		return transferNested(ctx, l, "a", "b")
	}},
	"lead": {"scheduler", func(ctx context.Context, l *client.Locker) error {
		return run(ctx, l.Client(), func(s *client.Session) error { return lead(ctx, l.Client(), s) })
	}},
}

func TestDocsExamplesAreSafeInHandlers(t *testing.T) {
	t.Parallel()
	for name, example := range docsExamples {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				locker := clienttest.Start(t).Locker()
				example.survivesPanic(t, locker)
				example.followsRequest(t, locker)
				example.excludesRequests(t, locker)
				example.reportsLoss(t, locker)
			})
		})
	}
}

func (e docsExample) survivesPanic(t *testing.T, locker *client.Locker) {
	t.Helper()
	func() {
		defer func() {
			if recover() == nil {
				t.Error("the work did not get the request's context")
			}
		}()
		must(e.call(withReport(t.Context(), func(context.Context) error { panic("bad") }), locker))
	}()
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if err := e.call(ctx, locker); err != nil {
		t.Fatalf("after a recovered panic: %v", err)
	}
}

func (e docsExample) followsRequest(t *testing.T, locker *client.Locker) {
	t.Helper()
	request, hangUp := context.WithCancel(t.Context())
	defer hangUp()
	err := e.call(withReport(request, func(ctx context.Context) error {
		hangUp()
		if ctx.Err() == nil {
			t.Error("the work's context outlasts the request")
		}
		return nil
	}), locker)
	if err != nil {
		t.Errorf("finished work failed because its caller hung up: %v", err)
	}
}

func (e docsExample) excludesRequests(t *testing.T, locker *client.Locker) {
	t.Helper()
	var inside atomic.Int32
	ctx := withReport(t.Context(), func(context.Context) error {
		defer inside.Add(-1)
		if inside.Add(1) > 1 {
			return errors.New("two requests overlap")
		}
		time.Sleep(10 * time.Millisecond)
		return nil
	})
	var requests sync.WaitGroup
	for range 20 {
		requests.Go(func() {
			if err := e.call(ctx, locker); err != nil {
				t.Error(err)
			}
		})
	}
	requests.Wait()
}

func (e docsExample) reportsLoss(t *testing.T, locker *client.Locker) {
	t.Helper()
	err := e.call(withReport(t.Context(), func(ctx context.Context) error {
		result(locker.Client().ForceUnlock(t.Context(), e.lock, client.Force{Reason: "test"}))
		select {
		case <-ctx.Done():
		case <-time.After(client.DefaultSessionTTL):
			t.Error("the work's context outlasts the lock")
		}
		return nil
	}), locker)
	if !errors.Is(err, client.ErrLost) {
		t.Errorf("after a loss: %v, want ErrLost", err)
	}
}

func TestDocsNestedLocksDoNotHang(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes := clienttest.Start(t)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		locker := nodes.Locker()
		must(transfer(ctx, locker, "c", "c"))
		must(transferNested(ctx, locker, "c", "c"))

		// Both transfers wait for their first lock, and get it at the same moment.
		both := result(locker.MultiLock([]string{"a", "b"}).Lock(ctx))
		done := make(chan error)
		go func() { done <- transferNested(ctx, locker, "a", "b") }()
		go func() { done <- transferNested(ctx, locker, "b", "a") }()
		time.Sleep(time.Second)
		must(both.Release(ctx))
		err := errors.Join(<-done, <-done)
		if !errors.As(err, new(*client.DeadlockError)) || ctx.Err() != nil {
			t.Errorf("opposite transfers: %v, want a DeadlockError", err)
		}
	})
}

func TestDocsTimeoutsAreSeparate(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		locker := clienttest.Start(t).Locker()
		held := result(locker.Mutex(reportLock).Lock(t.Context()))
		if err := reportInTime(t.Context(), locker); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("waiting for a held lock: %v", err)
		}
		time.AfterFunc(4*time.Second, held.ReleaseLater)
		must(reportInTime(withReport(t.Context(), func(ctx context.Context) error {
			if deadline, _ := ctx.Deadline(); time.Until(deadline) != 30*time.Second {
				return fmt.Errorf("the work has %v, want 30s", time.Until(deadline))
			}
			return nil
		}), locker))
	})
}

func discardLog(t *testing.T) {
	t.Helper()
	previous := log.Writer()
	log.SetOutput(io.Discard)
	t.Cleanup(func() { log.SetOutput(previous) })
}

func TestDocsStartBeforeTheCluster(t *testing.T) {
	testsize.Slow(t)
	discardLog(t)
	synctest.Test(t, func(t *testing.T) {
		nodes := clienttest.Start(t)
		nodes.CutOff()
		locker := result(client.NewLocker(nodes.Options(), client.SessionOptions{}))
		defer func() { must(locker.Close(t.Context())) }()
		defer startCandidate(locker.Client().Election("scheduler"), "10.0.0.1:80")()
		time.AfterFunc(3*time.Minute, nodes.Reconnect) // after more than MaxAttempts

		reached := make(chan error)
		go func() { reached <- awaitCluster(t.Context(), locker) }()
		address, err := awaitLeader(t.Context(), locker.Client())
		if err = errors.Join(err, <-reached); err != nil || address != "10.0.0.1:80" {
			t.Errorf("the leader is at %q: %v", address, err)
		}
	})
}

func TestDocsWaitsEndWithTheLocker(t *testing.T) {
	discardLog(t)
	synctest.Test(t, func(t *testing.T) {
		nodes := clienttest.Start(t)
		nodes.CutOff()
		locker := result(client.NewLocker(nodes.Options(), client.SessionOptions{}))
		ended := make(chan error)
		go func() { ended <- awaitCluster(t.Context(), locker) }()
		go func() {
			_, err := awaitLeader(t.Context(), locker.Client())
			ended <- err
		}()
		time.Sleep(time.Minute)
		must(locker.Close(t.Context()))
		for range 2 {
			if err := <-ended; !errors.Is(err, client.ErrClosed) {
				t.Errorf("got %v, want ErrClosed", err)
			}
		}
	})
}

func TestDocsResume(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes, file := clienttest.Start(t), filepath.Join(t.TempDir(), "session")
		first := nodes.Client()
		token := result(resume(t.Context(), first, file)).Token()
		must(first.Close())
		if got := result(resume(t.Context(), nodes.Client(), file)).Token(); got != token {
			t.Errorf("the token is %d after a restart, want %d", got, token)
		}
	})
}

package client_test

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/client/clienttest"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/testkit/testsize"
)

func TestReleaseLaterSharesAnEntryWithTheNextAcquire(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const cycles = 50
		session := clienttest.Start(t).Session()
		entries := func(release func(*client.Held)) uint64 {
			var tokens []uint64
			for range cycles + 1 {
				held, err := session.TryLock(t.Context(), "job")
				must(err)
				tokens = append(tokens, held.Token())
				release(held)
			}
			return tokens[cycles] - tokens[0]
		}
		waiting := entries(func(held *client.Held) { must(held.Release(t.Context())) })
		later := entries((*client.Held).ReleaseLater)
		t.Logf("%d cycles: %d entries with Release, %d with ReleaseLater", cycles, waiting, later)
		if waiting < 2*cycles || later > cycles+cycles/5 { // the leader adds a few of its own
			t.Error("want two entries for a cycle with Release, and one with ReleaseLater")
		}
	})
}

// Each goroutine has its own lock and only tries it, so a lost or overtaken release makes it fail.
func TestReleaseLaterSurvivesFailovers(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := startServedFor(t, checkUser)
		defer s.stop()
		c := s.client()
		defer closeClient(t, c)
		session := s.session(c, time.Minute)
		ctx, stop := context.WithCancel(t.Context())
		var holders sync.WaitGroup
		var cycles atomic.Int64
		for i, options := range [][]client.LockOption{
			nil, nil, {client.Owner("named")}, {client.Owner("reentrant"), client.Reentrant()},
		} {
			holders.Go(func() {
				for last := uint64(0); ctx.Err() == nil; cycles.Add(1) {
					held, err := session.TryLock(t.Context(), "job"+strconv.Itoa(i), options...)
					if err != nil || held.Token() <= last {
						t.Errorf("lock %d: no new grant after token %d: %v", i, last, err)
						return
					}
					last = held.Token()
					time.Sleep(200 * time.Millisecond)
					if err := held.Check(t.Context()); err != nil {
						t.Errorf("lock %d: %v", i, err)
					}
					held.ReleaseLater()
				}
			})
		}
		for round := range 6 {
			time.Sleep(2 * time.Second)
			leader := s.cluster.AwaitLeader(-1)
			if round%2 == 0 {
				s.killAndRestart(leader, 3*time.Second)
			} else {
				s.cluster.Isolate(leader)
				time.Sleep(7 * time.Second)
				s.cluster.Rejoin(leader)
			}
		}
		stop()
		holders.Wait()
		t.Logf("%d cycles", cycles.Load())
		awaitFree(t, s.session(c, time.Minute), "job0", "job1", "job2", "job3")
		if err := context.Cause(session.Context()); err != nil || cycles.Load() < 100 {
			t.Errorf("%d cycles; the session: %v", cycles.Load(), err)
		}
	})
}

// awaitFree fails unless a session can take all the locks.
func awaitFree(t *testing.T, session *client.Session, names ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	if _, err := session.MultiLock(names).Lock(ctx); err != nil {
		t.Error(err)
	}
}

func TestReleaseLaterOutlivesItsNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := startServed(t)
		defer s.stop()
		leader := s.cluster.AwaitLeader(-1)
		c := s.clientWith(func(options *client.Options) {
			options.Endpoints = []string{strconv.Itoa(leader), strconv.Itoa((leader + 1) % 3)}
		})
		defer closeClient(t, c)
		session := s.session(c, time.Hour)
		held, err := session.Lock(t.Context(), "job")
		must(err)
		s.cluster.Isolate(leader)
		held.ReleaseLater()
		time.Sleep(10 * time.Millisecond)
		s.kill(leader)
		awaitFree(t, s.session(c, time.Hour), "job")
	})
}

func TestBurstOfReleaseLaterDoesNotFillTheReplyWindow(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const locks, callers = command.MaxRememberedResults + 512, 256
		nodes := clienttest.Start(t)
		session := nodes.Session()
		held := make([]*client.Held, locks)
		var taking sync.WaitGroup
		for caller := range callers {
			taking.Go(func() {
				for i := caller; i < locks; i += callers {
					var err error
					held[i], err = session.TryLock(t.Context(), strconv.Itoa(i))
					must(err)
				}
			})
		}
		taking.Wait()
		for _, one := range held {
			one.ReleaseLater()
		}
		for _, name := range []string{"other", strconv.Itoa(locks - 1)} {
			if _, err := session.TryLock(t.Context(), name); err != nil {
				t.Error(err)
			}
		}
		for _, one := range held {
			must(one.Release(t.Context()))
		}
		if info, err := nodes.Client().SessionInfo(t.Context(), session.ID()); len(info.Held) != 2 {
			t.Errorf("the session holds %d locks, want 2: %v", len(info.Held), err)
		}
	})
}

func TestReleaseLaterAcknowledgesALoss(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := startServedFor(t, operator)
		defer s.stop()
		c := s.client()
		defer closeClient(t, c)
		session := s.session(c, 10*time.Second)
		held, err := session.Lock(t.Context(), "job")
		must(err)
		_, err = c.Do(t.Context(), "LOCK.FORCE", "job", "REASON", "test")
		must(err)
		<-held.Context().Done()
		if !errors.Is(context.Cause(held.Context()), client.ErrLost) {
			t.Fatal(context.Cause(held.Context()))
		}
		held.ReleaseLater()
		if _, err := session.TryLock(t.Context(), "job"); err != nil {
			t.Error(err)
		}
	})
}

// The nodes send short grants, and the client completes them from its request.
func TestShortGrantsDescribeTheHold(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx, nodes := t.Context(), clienttest.Start(t)
		c, session := nodes.Client(), nodes.Session()
		check := func(held *client.Held, err error) {
			must(err)
			info, err := c.Info(ctx, held.Name())
			must(err)
			if h := info.Holders[0]; held.Mode() != h.Mode || held.Permits() != h.Permits ||
				held.ID() != h.ID || held.Token() != h.Token {
				t.Errorf("%s: mode %s, %d permits; the cluster has %+v", held.Name(), held.Mode(),
					held.Permits(), h)
			}
		}
		check(session.Lock(ctx, "exclusive"))
		check(session.RWLock("shared").RLock(ctx))
		check(session.Semaphore("permits", 5).Acquire(ctx, 2))
		check(session.MultiLock([]string{"one"}).Lock(ctx))
		check(session.MultiLock([]string{"a", "b"}).TryLock(ctx))
		held, err := session.Lock(ctx, "limited", client.MaxHold(2*time.Second))
		if err != nil || held.Remaining() > 2*time.Second {
			t.Errorf("the hold outlasts its MaxHold: %v", err)
		}
	})
}

func TestDoReturnsFullGrants(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes := clienttest.Start(t)
		c, owner := nodes.Client(), nodes.Session().Credentials()
		answer, err := c.Do(t.Context(),
			"lock.acquire", "job", "SESSION", owner.Session, owner.Secret, "REQUEST", "1")
		if _, full := answer.Lookup("deadline_ms"); err != nil || !full {
			t.Errorf("the grant has %d fields: %v", len(answer.Elements)/2, err)
		}
	})
}

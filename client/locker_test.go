package client_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/internal/testkit/testsize"
)

// lockerTest has three nodes, and a Locker whose user has the least permissions.
type lockerTest struct {
	*served
	locker   *client.Locker
	operator *client.Client
	links    faultyLinks

	dials, opens atomic.Int64
	suspended    atomic.Int64 // nanoseconds that are added to the Locker's clock
}

func withLocker(t *testing.T, test func(t *testing.T, l *lockerTest)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		l := &lockerTest{served: startServed(t)}
		defer l.stop()
		l.operator = l.clientWith(as(operator))
		defer closeClient(t, l.operator)
		l.links.delay(func(_ string, request []byte) time.Duration {
			l.opens.Add(int64(bytes.Count(request, []byte("SESSION.OPEN"))))
			return 0
		})
		l.start(lockUser)
		must(l.locker.Ready(t.Context()))
		defer func() { l.want(l.locker.Close(timeout(t, time.Minute)), nil) }()
		test(t, l)
	})
}

// start replaces the Locker.
func (l *lockerTest) start(user string) {
	if l.locker != nil {
		must(l.locker.Close(l.t.Context()))
	}
	started := time.Now()
	options := client.Options{Endpoints: []string{"0", "1", "2"}, Name: "locker"}
	options.Clock = func() time.Duration {
		return time.Since(started) + time.Duration(l.suspended.Load())
	}
	options.Dialer = func(ctx context.Context, endpoint string) (net.Conn, error) {
		l.dials.Add(1)
		conn, err := l.dial(ctx, endpoint)
		if err != nil {
			return nil, err
		}
		open, cancel := context.WithCancel(context.Background())
		return &faultyConn{conn, &l.links, endpoint, open, cancel}, nil
	}
	as(user)(&options)
	l.locker = result(client.NewLocker(options, client.SessionOptions{}))
}

// suspend makes the Locker lose its session, which the cluster keeps for its TTL.
func (l *lockerTest) suspend() { l.suspended.Add(int64(time.Minute)) }

func (l *lockerTest) eachNode(do func(int)) {
	for i := range l.cluster.Size() {
		do(i)
	}
}

func (l *lockerTest) sessions() (ids []string) {
	for info, err := range l.operator.Sessions(l.t.Context(), client.ListOptions{}) {
		must(err)
		if info.Client == "locker" {
			ids = append(ids, info.ID)
		}
	}
	return ids
}

func (l *lockerTest) want(err, target error) {
	l.t.Helper()
	if !errors.Is(err, target) {
		l.t.Errorf("got %v, want %v", err, target)
	}
}

func (l *lockerTest) wantTaken(name string, want bool) {
	l.t.Helper()
	if info := result(l.operator.Info(l.t.Context(), name)); (info.State != "free") != want {
		l.t.Errorf("%s is %s", name, info.State)
	}
}

// goDo starts a call of Do, and gives it time to get the lock or a place in its queue.
func (l *lockerTest) goDo(name string, work func(context.Context, uint64) error) <-chan error {
	done := make(chan error, 1)
	go func() { done <- l.locker.Do(timeout(l.t, 2*time.Minute), name, work) }()
	time.Sleep(time.Second)
	return done
}

func noWork(context.Context, uint64) error { return nil }

func TestLockerLosesLocksAndContinuesWaits(t *testing.T) {
	t.Parallel()
	kill := func(now bool) func(*lockerTest) {
		return func(l *lockerTest) {
			result(l.operator.KillSession(l.t.Context(), l.sessions()[0], "test", now))
		}
	}
	for name, lose := range map[string]func(*lockerTest){
		"suspend": (*lockerTest).suspend, "kill": kill(false), "kill now": kill(true),
		"outage": func(l *lockerTest) {
			l.eachNode(l.kill)
			time.Sleep(30 * time.Second)
			l.eachNode(l.restart)
			l.cluster.AwaitLeader(-1)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withLocker(t, func(t *testing.T, l *lockerTest) {
				tokens := make(chan uint64, 10)
				holder := l.goDo("job", func(ctx context.Context, token uint64) error {
					tokens <- token
					<-ctx.Done()
					return nil
				})
				waiter := l.goDo("job", func(_ context.Context, token uint64) error {
					tokens <- token
					return nil
				})
				lose(l)
				began := time.Now()
				l.want(<-holder, client.ErrLost)
				l.want(<-waiter, nil)
				if took := time.Since(began); took > client.DefaultSessionTTL/2 {
					t.Errorf("the lost session blocked the lock for %v", took)
				}
				if len(tokens) != 2 {
					t.Fatalf("two functions ran %d times", len(tokens))
				}
				if first, second := <-tokens, <-tokens; second <= first {
					t.Errorf("token %d followed token %d", second, first)
				}
				if ids := l.sessions(); len(ids) != 1 {
					t.Errorf("got the sessions %v, want one", ids)
				}
			})
		})
	}
}

func TestLockerCallFindsItsSessionKilled(t *testing.T) {
	t.Parallel()
	withLocker(t, func(t *testing.T, l *lockerTest) {
		for _, now := range []bool{false, true} {
			result(l.operator.KillSession(t.Context(), l.sessions()[0], "test", now))
			l.want(l.locker.TryDo(t.Context(), "job", noWork), nil)
		}
	})
}

func TestLockerReportsALossBeforeItsTimerFires(t *testing.T) {
	t.Parallel()
	withLocker(t, func(t *testing.T, l *lockerTest) {
		l.want(l.locker.Do(t.Context(), "job", func(context.Context, uint64) error {
			l.suspend()
			return nil
		}), client.ErrLost)
	})
}

func TestLockerReportsAPassedMaxHoldBeforeItsTimerFires(t *testing.T) {
	t.Parallel()
	results := map[time.Duration]error{time.Second: nil, 3 * time.Second: client.ErrLost}
	for pause, want := range results {
		withLocker(t, func(t *testing.T, l *lockerTest) {
			l.want(l.locker.Do(t.Context(), "job", func(context.Context, uint64) error {
				l.suspended.Add(int64(pause)) // the session survives it
				return nil
			}, client.MaxHold(2*time.Second)), want)
		})
	}
}

func TestLockerCallersShareOneSessionAndBackOff(t *testing.T) {
	t.Parallel()
	for _, callers := range testsize.Pick([]int{1000}, []int{100, 1000, 10000}) {
		withLocker(t, func(t *testing.T, l *lockerTest) {
			callAll := func(ok func(error) bool) {
				var calls sync.WaitGroup
				var report sync.Once
				for i := range callers {
					calls.Go(func() {
						if err := l.locker.TryDo(t.Context(), fmt.Sprint("job", i), noWork); !ok(err) {
							report.Do(func() { t.Errorf("one of %d callers got %v", callers, err) })
						}
					})
				}
				calls.Wait()
			}
			l.eachNode(l.closeDoor)
			synctest.Wait()
			for range 2 { // before and after the session is lost
				l.dials.Store(0)
				callAll(func(err error) bool { return errors.As(err, new(*client.UnreachableError)) })
				if dials := l.dials.Load(); dials > 200 {
					t.Errorf("%d callers dialed %d times", callers, dials)
				}
				l.suspend()
			}
			l.opens.Store(0)
			l.eachNode(l.openDoor)
			callAll(func(err error) bool { return err == nil })
			if opens := l.opens.Load(); opens != 1 {
				t.Errorf("%d callers opened %d sessions", callers, opens)
			}
		})
	}
}

func TestLockerStartsBeforeTheCluster(t *testing.T) {
	t.Parallel()
	withLocker(t, func(t *testing.T, l *lockerTest) {
		must(l.locker.Close(t.Context()))
		l.eachNode(l.closeDoor)
		l.start(lockUser)
		late := l.locker.Do(timeout(t, 100*time.Millisecond), "job", noWork)
		l.want(late, context.DeadlineExceeded)
		for _, err := range []error{
			late, l.locker.Ready(t.Context()), l.locker.Do(t.Context(), "job", noWork),
		} {
			if !client.Definite(err) || !strings.Contains(err.Error(), "connection refused") {
				t.Errorf("got %v, want a definite error with the reason", err)
			}
		}
		l.eachNode(l.openDoor)
		l.want(l.locker.Do(t.Context(), "job", noWork), nil)
		l.want(l.locker.Ready(t.Context()), nil)
	})
}

func TestLockerStartsWithSlowHandshakes(t *testing.T) {
	t.Parallel()
	withLocker(t, func(t *testing.T, l *lockerTest) {
		l.links.delayCommand("HELLO", 2*client.DefaultDialTimeout)
		l.start(lockUser)
		l.want(l.locker.Do(t.Context(), "job", noWork), nil)
	})
}

func TestLockerIsNotReadyWithoutAQuorum(t *testing.T) {
	t.Parallel()
	withLocker(t, func(t *testing.T, l *lockerTest) {
		l.kill(1)
		l.kill(2)
		time.Sleep(client.DefaultSessionTTL / 2)
		for range 20 {
			if l.locker.Ready(timeout(t, time.Second)) == nil {
				t.Error("the Locker is ready")
			}
			time.Sleep(time.Second)
		}
		l.want(l.locker.TryDo(t.Context(), "job", noWork), client.ErrNoLeader)
		l.restart(1)
		l.cluster.AwaitLeader(-1)
		time.Sleep(3 * time.Second)
		l.want(l.locker.Ready(t.Context()), nil)
	})
}

func TestLockerOutlastsARefusedLogin(t *testing.T) {
	t.Parallel()
	withLocker(t, func(t *testing.T, l *lockerTest) {
		l.start("late")
		err := l.locker.Do(t.Context(), "job", noWork)
		if refused, ok := errors.AsType[*client.ServerError](err); !ok || refused.Code != "WRONGPASS" {
			t.Errorf("got %v, want WRONGPASS", err)
		}
		l.setUser(userName("late"), testPrefix)
		l.want(l.locker.Do(t.Context(), "job", noWork), nil)
	})
}

func TestLockerHandlesOutlastSessions(t *testing.T) {
	t.Parallel()
	withLocker(t, func(t *testing.T, l *lockerTest) {
		l.start(semaphoreUser)
		semaphore := l.locker.Semaphore("job", 2)
		for mode, acquire := range map[client.Mode]func(context.Context) (*client.Held, error){
			client.ModeExclusive: l.locker.Mutex("job").TryLock,
			client.ModeShared:    l.locker.RWLock("job").RLock,
			client.ModeMulti:     l.locker.MultiLock([]string{"job", "job2"}).Lock,
			client.ModeSemaphore: func(ctx context.Context) (*client.Held, error) {
				return semaphore.TryAcquire(ctx, 2)
			},
		} {
			for range 2 {
				held := result(acquire(t.Context()))
				if held.Mode() != mode {
					t.Errorf("got mode %s, want %s", held.Mode(), mode)
				}
				l.suspend()
				<-held.Context().Done()
				_, err := held.Session().TryLock(t.Context(), "job3")
				l.want(err, client.ErrLost)
				held.ReleaseLater()
				time.Sleep(2 * time.Second)
			}
		}
	})
}

func TestLockerKeepsALostLockUntilItIsReleased(t *testing.T) {
	t.Parallel()
	withLocker(t, func(t *testing.T, l *lockerTest) {
		mutex := l.locker.Mutex("job", client.Reentrant())
		outer := result(mutex.Lock(t.Context()))
		l.suspend()
		l.want(l.locker.Do(t.Context(), "job2", noWork), nil)
		err := l.locker.TryDo(t.Context(), "job", l.mustNotRun)
		if !errors.As(err, new(*client.HeldError)) {
			t.Errorf("got %v, want a HeldError", err)
		}
		time.Sleep(2 * client.DefaultSessionTTL)
		inner, err := mutex.Lock(t.Context())
		if err == nil {
			inner.ReleaseLater()
		}
		l.want(err, client.ErrLost)
		l.wantTaken("job", false)
		releaseLost(t.Context(), outer)
		must(result(mutex.Lock(t.Context())).Release(t.Context()))
	})
}

func TestLockerKeepsTheDelayOfALostLock(t *testing.T) {
	t.Parallel()
	withLocker(t, func(t *testing.T, l *lockerTest) {
		l.want(l.locker.Do(t.Context(), "job", func(ctx context.Context, _ uint64) error {
			l.suspended.Add(int64(7 * time.Second))
			l.links.delayCommand("SESSION.RENEW", hung)
			<-ctx.Done()
			l.links.delay(nil)
			return nil
		}, client.LockDelay(time.Minute)), client.ErrLost)
		time.Sleep(2 * client.DefaultSessionTTL)
		l.wantTaken("job", true)
	})
}

func TestLockerCloseFreesLocksAfterTheirFunctions(t *testing.T) {
	t.Parallel()
	withLocker(t, func(t *testing.T, l *lockerTest) {
		finish := make(chan struct{})
		holder := l.goDo("job", func(ctx context.Context, _ uint64) error {
			<-finish
			return context.Cause(ctx)
		})
		waiter := l.goDo("job", nil)
		l.want(l.locker.Close(timeout(t, 2*client.DefaultSessionTTL)), context.DeadlineExceeded)
		l.want(<-waiter, client.ErrClosed)
		l.want(l.locker.TryDo(t.Context(), "job2", nil), client.ErrClosed)
		l.want(l.locker.Ready(t.Context()), client.ErrClosed)
		cancelled, cancel := context.WithCancel(t.Context())
		cancel()
		l.want(l.locker.Close(cancelled), context.Canceled)
		l.wantTaken("job", true)

		close(finish)
		l.want(l.locker.Close(cancelled), nil)
		l.want(<-holder, client.ErrClosed)
		l.wantTaken("job", false)
		if ids := l.sessions(); len(ids) != 0 {
			t.Errorf("the sessions %v are left", ids)
		}
	})
}

func TestLockerReportsALossDuringClose(t *testing.T) {
	t.Parallel()
	withLocker(t, func(t *testing.T, l *lockerTest) {
		holder := l.goDo("job", func(ctx context.Context, _ uint64) error {
			<-ctx.Done()
			l.suspend()
			return nil
		})
		l.want(l.locker.Close(t.Context()), nil)
		l.want(<-holder, client.ErrLost)
	})
}

func TestLockerCloseLeavesNoSession(t *testing.T) {
	t.Parallel()
	withLocker(t, func(t *testing.T, l *lockerTest) {
		l.links.delayCommand("*", time.Millisecond) // every request
		for step := range 20 {
			l.start(lockUser)
			var calls sync.WaitGroup
			for range 5 {
				calls.Go(func() {
					var err error
					for err == nil {
						err = l.locker.Do(t.Context(), "job", noWork)
					}
					l.want(err, client.ErrClosed)
				})
			}
			time.Sleep(time.Duration(step) * time.Millisecond / 2)
			l.want(l.locker.Close(t.Context()), nil)
			calls.Wait()
			if ids := l.sessions(); len(ids) != 0 {
				t.Fatalf("step %d left the sessions %v", step, ids)
			}
		}
	})
}

func TestLockerReleasesAfterAPanic(t *testing.T) {
	t.Parallel()
	withLocker(t, func(t *testing.T, l *lockerTest) {
		defer func() {
			if recover() == nil {
				t.Error("the panic did not reach the caller")
			}
			l.wantTaken("job", false)
		}()
		_ = l.locker.Do(t.Context(), "job", func(context.Context, uint64) error { panic("test") })
	})
}

func TestLockerSendsTwoRequestsForALock(t *testing.T) {
	t.Parallel()
	withLocker(t, func(t *testing.T, l *lockerTest) {
		time.Sleep(time.Second) // for the move to the leader
		var requests atomic.Int64
		l.links.delay(func(_ string, written []byte) time.Duration {
			requests.Add(int64(bytes.Count(written, []byte("*"))))
			return 0
		})
		for range 20 {
			must(l.locker.Ready(t.Context()))
			must(l.locker.Do(t.Context(), "job", noWork))
		}
		if got := requests.Load(); got != 40 {
			t.Errorf("20 locks took %d requests", got)
		}
	})
}

func TestLockerOfASharedClient(t *testing.T) {
	t.Parallel()
	withLocker(t, func(t *testing.T, l *lockerTest) {
		shared := l.client()
		first := result(shared.NewLocker(client.SessionOptions{}))
		second := result(shared.NewLocker(client.SessionOptions{}))
		must(first.Close(t.Context()))
		l.want(second.Do(t.Context(), "job", noWork), nil)
		closeClient(t, shared)
		l.want(second.Do(t.Context(), "job", nil), client.ErrClosed)
		l.want(second.Close(t.Context()), nil)
		_, err := shared.NewLocker(client.SessionOptions{})
		l.want(err, client.ErrClosed)
	})
}

func TestNewLockerChecksItsOptions(t *testing.T) {
	if _, err := client.NewLocker(client.Options{}, client.SessionOptions{}); err == nil {
		t.Error("options without endpoints were accepted")
	}
	options := client.Options{Endpoints: []string{"127.0.0.1:0"}}
	if _, err := client.NewLocker(options, client.SessionOptions{TTL: 1}); err == nil {
		t.Error("a TTL of a nanosecond was accepted")
	}
}

func TestLockerNamesItsSessionAfterTheProcess(t *testing.T) {
	t.Parallel()
	withLocker(t, func(t *testing.T, l *lockerTest) {
		for _, c := range []struct{ client, session, wantSuffix string }{
			{"", "", fmt.Sprintf("[%d]", os.Getpid())}, {"shop", "", "shop"}, {"shop", "cart", "cart"},
		} {
			shared := l.clientWith(func(o *client.Options) { o.Name = c.client })
			locker := result(shared.NewLocker(client.SessionOptions{Name: c.session}))
			must(locker.Do(t.Context(), "job", func(ctx context.Context, _ uint64) error {
				name := result(l.operator.Info(ctx, "job")).Holders[0].Client
				host, named := strings.CutSuffix(name, c.wantSuffix)
				if !named || (host == "") != (c.client != "") {
					t.Errorf("%+v: the holder is called %q", c, name)
				}
				return nil
			}))
			must(locker.Close(t.Context()))
			closeClient(t, shared)
		}
	})
}

func TestLockerKeepsItsSessionWhenItReconnects(t *testing.T) {
	t.Parallel()
	withLocker(t, func(t *testing.T, l *lockerTest) {
		before := l.sessions()
		l.eachNode(l.closeDoor)
		l.eachNode(l.openDoor)
		synctest.Wait()
		must(l.locker.Do(t.Context(), "job", noWork))
		if after := l.sessions(); !slices.Equal(before, after) {
			t.Errorf("the sessions %v became %v", before, after)
		}
	})
}

package client_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coordd/coordd/client"
)

func TestLostSessionIsNotClosedUnderItsAdopter(t *testing.T) {
	t.Parallel()
	for name, lose := range map[string]func(*lockerTest){
		"the adoption is noticed": func(*lockerTest) {},
		"a pause hides it":        (*lockerTest).suspend,
	} {
		for _, holder := range []string{"lock", "election"} {
			t.Run(holder+"/"+name, func(t *testing.T) {
				withLocker(t, func(t *testing.T, l *lockerTest) {
					l.start(electionUser)
					var adopted []*client.Held
					ctx, cancel := context.WithCancel(t.Context())
					defer cancel()
					handOver := func(held *client.Held) {
						var err error
						_, adopted, err = l.operator.AdoptSession(ctx, held.Session().Credentials())
						must(err)
						// The cluster would refuse the close too, but the client must not rely on that.
						l.links.delay(func(_ string, request []byte) time.Duration {
							id := held.Session().ID()
							if bytes.Contains(request, fmt.Appendf(nil, "CLOSE\r\n$%d\r\n%s\r\n", len(id), id)) {
								t.Error("the client tried to close the adopted session")
							}
							return 0
						})
						lose(l)
						<-held.Context().Done()
						cancel()
					}
					if holder == "lock" {
						held := result(l.locker.Mutex("job").Lock(ctx))
						handOver(held)
						releaseLost(t.Context(), held)
					} else {
						must(l.locker.Client().Election("job").Run(ctx, client.SessionOptions{}, "",
							func(_ context.Context, own *client.Leadership) error {
								handOver(own.Held)
								return nil
							}))
					}
					time.Sleep(2 * client.DefaultSessionTTL)
					l.want(adopted[0].Check(t.Context()), nil)
				})
			})
		}
	}
}

// A grant with an old MaxHold reading is followed by a keepalive, which ends with the context.
func TestLockerHandsOutNoLockAfterClose(t *testing.T) {
	t.Parallel()
	withLocker(t, func(t *testing.T, l *lockerTest) {
		other := result(l.locker.Mutex("job:other").Lock(t.Context())) // keeps the session open
		defer other.ReleaseLater()
		time.Sleep(2 * time.Second)
		l.links.delayCommand("SESSION.RENEW", time.Second)
		time.AfterFunc(500*time.Millisecond, func() { _ = l.locker.Close(timeout(t, time.Second)) })
		mutex := l.locker.Mutex("job", client.Owner("me"), client.MaxHold(4*time.Second))
		held, err := mutex.Lock(t.Context())
		if err == nil {
			held.ReleaseLater()
		}
		if !errors.Is(err, client.ErrClosed) || client.Definite(err) {
			t.Errorf("got %v (definite: %t)", err, client.Definite(err))
		}
		time.Sleep(time.Second)
		l.wantTaken("job", false)
	})
}

// The second acquire begins while the session lives, and waits until it has been replaced.
func TestLockerRefusesAnOwnerWhoseLockIsLostWhileItWaits(t *testing.T) {
	t.Parallel()
	withLocker(t, func(t *testing.T, l *lockerTest) {
		mutex := l.locker.Mutex("job", client.Reentrant())
		outer := result(mutex.Lock(t.Context()))
		defer outer.ReleaseLater()
		l.eachNode(l.closeDoor)
		time.Sleep(time.Second)
		time.AfterFunc(100*time.Millisecond, l.suspend)
		reopened := make(chan struct{})
		time.AfterFunc(500*time.Millisecond, func() { l.eachNode(l.openDoor); close(reopened) })
		inner, err := mutex.Lock(t.Context())
		if err == nil {
			inner.ReleaseLater()
		}
		l.want(err, client.ErrLost)
		<-reopened
	})
}

func TestLockDelayOfAReleasedLockDoesNotSlowRecovery(t *testing.T) {
	t.Parallel()
	withLocker(t, func(t *testing.T, l *lockerTest) {
		must(l.locker.Do(t.Context(), "job:delayed", noWork, client.LockDelay(time.Minute)))
		held := result(l.locker.Mutex("job").Lock(t.Context()))
		l.suspend()
		releaseLost(t.Context(), held)
		time.Sleep(time.Second)
		l.wantTaken("job", false)
	})
}

func TestLockDelayCoversEveryHandleOfAReentrantLock(t *testing.T) {
	t.Parallel()
	withLocker(t, func(t *testing.T, l *lockerTest) {
		lock := func(delay time.Duration) *client.Held {
			return result(l.locker.Mutex("job", client.Owner("me"), client.Reentrant(),
				client.LockDelay(delay)).Lock(t.Context()))
		}
		first, second := lock(time.Minute), lock(0)
		must(first.Release(t.Context()))
		l.suspend()
		releaseLost(t.Context(), second)
		time.Sleep(2 * client.DefaultSessionTTL)
		l.wantTaken("job", true)
	})
}

func TestLateReleaseOfADelayedLockIsReportedAfterTheExpiry(t *testing.T) {
	t.Parallel()
	withLocker(t, func(t *testing.T, l *lockerTest) {
		held := result(l.locker.Mutex("job", client.LockDelay(time.Minute)).Lock(t.Context()))
		l.suspend()
		time.Sleep(2 * client.DefaultSessionTTL)
		var releases atomic.Int64
		l.links.delay(func(_ string, request []byte) time.Duration {
			releases.Add(int64(bytes.Count(request, []byte("LOCK.RELEASE"))))
			return 0
		})
		releaseLost(t.Context(), held)
		time.Sleep(time.Second)
		if releases.Load() != 1 {
			t.Errorf("%d releases were sent, want one for the report of overruns", releases.Load())
		}
		l.wantTaken("job", true)
	})
}

func TestLockDelayOutlastsAKilledSession(t *testing.T) {
	t.Parallel()
	withLocker(t, func(t *testing.T, l *lockerTest) {
		l.want(l.locker.Do(t.Context(), "job", func(ctx context.Context, _ uint64) error {
			l.killSession("job", false)
			<-ctx.Done()
			return nil
		}, client.LockDelay(time.Minute)), client.ErrLost)
		time.Sleep(2 * client.DefaultSessionTTL)
		l.wantTaken("job", true)
	})
}

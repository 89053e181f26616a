package client_test

import (
	"context"
	"testing"
	"time"

	"github.com/coordd/coordd/client"
)

func TestLockDelayDoesNotDelayOtherLocksOfALostSession(t *testing.T) {
	t.Parallel()
	for name, lose := range map[string]func(*lockerTest){
		"pause": (*lockerTest).suspend,
		"kill": func(l *lockerTest) {
			result(l.operator.KillSession(l.t.Context(), l.sessions()[0], "test", false))
		},
	} {
		for _, handles := range []int{1, 3} {
			withLocker(t, func(t *testing.T, l *lockerTest) {
				delayed := result(l.locker.Mutex("job:delayed", client.LockDelay(time.Minute)).
					Lock(t.Context()))
				mutex := l.locker.Mutex("job", client.Reentrant())
				var others []*client.Held
				for range handles {
					others = append(others, result(mutex.Lock(t.Context())))
				}
				lose(l)
				<-delayed.Context().Done()
				releaseLost(t.Context(), delayed)
				for _, held := range others {
					time.Sleep(100 * time.Millisecond)
					l.wantTaken("job", true)
					releaseLost(t.Context(), held)
				}
				time.Sleep(100 * time.Millisecond)
				if state := result(l.operator.Info(t.Context(), "job")).State; state != "free" {
					t.Errorf("%s, %d handles: the lock without a delay is %s", name, handles, state)
				}
				time.Sleep(2 * client.DefaultSessionTTL)
				l.wantTaken("job:delayed", true)
			})
		}
	}
}

// A program may read a session's credentials although no other process ever adopts it.
func TestLostSessionThatWasNotAdoptedHandsOverAtOnce(t *testing.T) {
	t.Parallel()
	for _, holder := range []string{"lock", "session", "election", "cancelled election"} {
		t.Run(holder, func(t *testing.T) {
			withLocker(t, func(t *testing.T, l *lockerTest) {
				l.start(electionUser)
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				lost := make(chan string, 1)
				lose := func(held *client.Held) {
					id := held.Session().Credentials().Session
					l.suspend()
					<-held.Context().Done()
					lost <- id
				}
				switch holder {
				case "lock":
					held := result(l.locker.Mutex("job").Lock(ctx))
					lose(held)
					releaseLost(ctx, held)
				case "session":
					session := result(l.locker.Client().OpenSession(ctx, client.SessionOptions{}))
					held := result(session.Lock(ctx, "job"))
					lose(held)
					releaseLost(ctx, held)
				default:
					must(l.locker.Client().Election("job").Run(ctx, client.SessionOptions{}, "",
						func(_ context.Context, own *client.Leadership) error {
							if len(lost) > 0 {
								return nil
							}
							lose(own.Held)
							if holder != "election" {
								cancel()
							}
							return nil
						}))
				}
				time.Sleep(time.Second)
				l.wantTaken("job", false)
				_, err := l.operator.SessionInfo(t.Context(), <-lost)
				if (err == nil) != (holder == "session") {
					t.Errorf("the lost session: %v", err)
				}
			})
		})
	}
}

func TestElectionWithReadCredentialsLeadsAgainAtOnce(t *testing.T) {
	t.Parallel()
	withLocker(t, func(t *testing.T, l *lockerTest) {
		l.start(electionUser)
		var lost time.Time
		must(l.locker.Client().Election("job").Run(t.Context(), client.SessionOptions{}, "",
			func(ctx context.Context, own *client.Leadership) error {
				if lost.IsZero() {
					own.Session().Credentials()
					l.suspend()
					<-ctx.Done()
					lost = time.Now()
				}
				return nil
			}))
		if took := time.Since(lost); took > time.Second {
			t.Errorf("it led again after %v", took)
		}
	})
}

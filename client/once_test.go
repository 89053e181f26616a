package client_test

import (
	"context"
	"errors"
	"log/slog"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/internal/access"
	"github.com/coordd/coordd/internal/testkit/testsize"
)

const onceTTL = 10 * time.Second

// onceTest has two instances of a service with the job "job". The first is behind faulty links.
type onceTest struct {
	*faultTest
	first, second *client.Locker
	runs          atomic.Int32 // of succeed
}

func withOnce(t *testing.T, test func(*onceTest)) {
	t.Helper()
	withFaults(t, func(t *testing.T, f *faultTest) {
		o := &onceTest{faultTest: f}
		o.first = result(f.subject.NewLocker(client.SessionOptions{TTL: onceTTL}))
		o.second = result(f.other.NewLocker(client.SessionOptions{TTL: onceTTL}))
		defer func() { _ = o.second.Close(t.Context()) }()
		defer func() { _ = o.first.Close(t.Context()) }()
		test(o)
	})
}

func (o *onceTest) succeed(context.Context, uint64) error {
	o.runs.Add(1)
	return nil
}

// want calls Once with work that succeeds, which must run only for the outcome Ran.
func (o *onceTest) want(
	want client.Outcome, locker *client.Locker, tick string, options ...client.OnceOption,
) {
	o.t.Helper()
	ran := false
	got, err := locker.Once(o.t.Context(), "job", tick,
		func(context.Context, uint64) error { ran = true; return nil }, options...)
	if got != want || err != nil || ran != (want == client.Ran) {
		o.t.Errorf("tick %s: got %q, %v, and the work ran: %v; want %q", tick, got, err, ran, want)
	}
}

// during runs tick 1 in the first instance, with work that calls a function.
func (o *onceTest) during(work func(context.Context) error) (client.Outcome, error) {
	return o.first.Once(o.t.Context(), "job", "1",
		func(ctx context.Context, _ uint64) error { return work(ctx) })
}

func (o *onceTest) wantRan(work func(context.Context)) {
	o.t.Helper()
	got, err := o.during(func(ctx context.Context) error { work(ctx); return nil })
	if got != client.Ran || err != nil {
		o.t.Errorf("got %q, %v; want %q", got, err, client.Ran)
	}
}

func TestOnceSkipsALateCopyWhileTheMarkLasts(t *testing.T) {
	t.Parallel()
	withOnce(t, func(o *onceTest) {
		o.want(client.Ran, o.first, "1")
		o.want(client.Ran, o.first, "2", client.KeepMark(time.Minute))
		o.wantState("job", "free")
		o.wantState("job#once:1", "reserved")
		must(o.first.Close(o.t.Context()))
		time.Sleep(55 * time.Second)
		o.want(client.AlreadyDone, o.second, "2")
		time.Sleep(10 * time.Second)
		o.want(client.Ran, o.second, "2")
		left := result(o.other.Info(o.t.Context(), "job#once:1")).ReservedFor
		if left < 26*time.Hour-2*time.Minute || left > 26*time.Hour {
			o.t.Errorf("the default mark lasts for %v more", left)
		}
	})
}

func TestOnceRepeatsFailedWork(t *testing.T) {
	t.Parallel()
	withOnce(t, func(o *onceTest) {
		// The work's own HeldError must not be taken for that of the job's lock.
		failure := &client.HeldError{Name: "another"}
		got, err := o.during(func(context.Context) error { return failure })
		if got != "" || !errors.Is(err, failure) || client.Definite(err) {
			o.t.Errorf("got %q, %v", got, err)
		}
		func() {
			defer func() { _ = recover() }()
			_, _ = o.during(func(context.Context) error { panic("the work fails") })
			o.t.Error("the panic was swallowed")
		}()
		o.want(client.Ran, o.second, "1")
	})
}

func TestOnceBesideARunner(t *testing.T) {
	t.Parallel()
	withOnce(t, func(o *onceTest) {
		o.want(client.Ran, o.second, "0")
		var waiting sync.WaitGroup
		defer waiting.Wait()
		o.wantRan(func(context.Context) {
			o.want(client.AlreadyDone, o.second, "0")
			o.want(client.RunningElsewhere, o.second, "1")
			o.want(client.RunningElsewhere, o.first, "1", client.MaxWait(time.Nanosecond))
			began := time.Now()
			o.want(client.RunningElsewhere, o.second, "2", client.MaxWait(time.Second))
			if took := time.Since(began); took < 990*time.Millisecond || took > 2*time.Second {
				o.t.Errorf("a wait of a second took %v", took)
			}
			_, err := o.second.Once(timeout(o.t, time.Second), "job", "1", o.succeed,
				client.MaxWait(time.Minute))
			if !errors.Is(err, context.DeadlineExceeded) {
				o.t.Errorf("after the caller's deadline: %v", err)
			}
			waiting.Go(func() { o.want(client.AlreadyDone, o.second, "1", client.MaxWait(time.Minute)) })
			time.Sleep(time.Second)
		})
	})
}

// The tick is done while this call waits, and the lock passes on to the runner of another tick.
func TestOnceSeesAMarkThatIsSetWhileItWaits(t *testing.T) {
	t.Parallel()
	withOnce(t, func(o *onceTest) {
		var calls sync.WaitGroup
		defer calls.Wait()
		o.wantRan(func(context.Context) {
			calls.Go(func() {
				must(o.second.Do(o.t.Context(), "job", func(context.Context, uint64) error {
					time.Sleep(time.Minute)
					return nil
				}))
			})
			time.Sleep(time.Second)
			calls.Go(func() { o.want(client.AlreadyDone, o.second, "1", client.MaxWait(5*time.Second)) })
			time.Sleep(time.Second)
		})
	})
}

func TestOnceRepeatsTheWorkOfACrashedRunner(t *testing.T) {
	t.Parallel()
	withOnce(t, func(o *onceTest) {
		got, err := o.during(func(ctx context.Context) error {
			o.links.delay(func(string, []byte) time.Duration { return time.Minute })
			o.want(client.RunningElsewhere, o.second, "1")
			o.want(client.Ran, o.second, "1", client.MaxWait(2*onceTTL))
			o.links.delay(nil)
			return context.Cause(ctx)
		})
		if got != "" || !errors.Is(err, client.ErrLost) {
			o.t.Errorf("got %q, %v", got, err)
		}
	})
}

func TestOnceDoesNotMarkWorkUnderALostLock(t *testing.T) {
	t.Parallel()
	withOnce(t, func(o *onceTest) {
		hangs := func(ctx context.Context, _ uint64) error { <-ctx.Done(); return nil }
		got, err := o.first.Once(o.t.Context(), "job", "1", hangs, client.MaxHold(time.Second))
		if got != "" || !errors.Is(err, client.ErrLost) {
			o.t.Errorf("got %q, %v", got, err)
		}
		o.want(client.Ran, o.second, "1", client.MaxWait(time.Second))
	})
}

func TestOnceMarksFinishedWorkAtShutdown(t *testing.T) {
	t.Parallel()
	withOnce(t, func(o *onceTest) {
		ctx, cancel := context.WithCancel(o.t.Context())
		result(o.first.Once(ctx, "job", "0", func(context.Context, uint64) error {
			cancel()
			return nil
		}))
		o.wantRan(func(ctx context.Context) {
			go func() { _ = o.first.Close(o.t.Context()) }()
			<-ctx.Done()
		})
		o.want(client.AlreadyDone, o.second, "0")
		o.want(client.AlreadyDone, o.second, "1")
		_, err := o.first.Once(o.t.Context(), "job", "1", o.succeed)
		if !errors.Is(err, client.ErrClosed) {
			o.t.Errorf("a closed Locker returned %v", err)
		}
	})
}

func TestOnceRefusesBadArgumentsBeforeSending(t *testing.T) {
	t.Parallel()
	withOnce(t, func(o *onceTest) {
		longest := strings.Repeat("t", 4096-len("job#once:"))
		o.want(client.Ran, o.first, longest, client.KeepMark(400*24*time.Hour))
		o.want(client.Ran, o.first, "1", client.KeepMark(500*time.Millisecond))
		o.links.hang(o.follower)
		defer o.links.delay(nil)
		refuses := func(name, tick string, options ...client.OnceOption) {
			t.Helper()
			began := time.Now()
			_, err := o.first.Once(o.t.Context(), name, tick, o.succeed, options...)
			if err == nil || time.Since(began) != 0 {
				o.t.Errorf("%q, %.20q: %v after %v", name, tick, err, time.Since(began))
			}
		}
		refuses("", "2")
		for _, tick := range []string{"", "2#once:3", longest + "t"} {
			refuses("job", tick)
		}
		for _, option := range []client.OnceOption{
			client.KeepMark(499 * time.Millisecond), client.KeepMark(400*24*time.Hour + 1),
			client.MaxWait(-1), client.AtLeast(time.Second), client.Reentrant(),
		} {
			refuses("job", "2", option)
		}
	})
}

func TestOnceNeedsOnlyThePermissionsOfALock(t *testing.T) {
	t.Parallel()
	withOnce(t, func(o *onceTest) {
		locker := o.lockerAs(access.User{
			Commands: []string{"@connection", "@session", "lock.acquire", "lock.release"},
		})
		defer o.closeWithClient(locker)
		o.want(client.Ran, locker, "1")
		o.want(client.AlreadyDone, locker, "1")
	})
}

// lockerAs returns a Locker with a client of its own, for a new user.
func (o *onceTest) lockerAs(user access.User) *client.Locker {
	user.Name, user.Passwords = "own", []string{testPassword}
	o.changeUser(user.Name, &user)
	c := o.clientWith(func(options *client.Options) { options.Username = user.Name })
	return result(c.NewLocker(client.SessionOptions{TTL: onceTTL}))
}

func (o *onceTest) closeWithClient(locker *client.Locker) {
	must(locker.Close(o.t.Context()))
	closeClient(o.t, locker.Client())
}

func TestOnceMarksAtAFullQuota(t *testing.T) {
	t.Parallel()
	withOnce(t, func(o *onceTest) {
		locker := o.lockerAs(access.User{Quota: access.Quota{Locks: 1}})
		defer o.closeWithClient(locker)
		began := time.Now()
		o.want(client.Ran, locker, "1")
		o.want(client.Ran, locker, "2")
		o.want(client.AlreadyDone, o.second, "1")
		if took := time.Since(began); took > time.Second {
			o.t.Errorf("the calls took %v", took)
		}
	})
}

// The link fails during the work, so the session ends while the mark is being repeated.
func TestOnceMarksAfterItsSessionHasEnded(t *testing.T) {
	t.Parallel()
	for outage, want := range map[time.Duration]client.Outcome{
		onceTTL * 6 / 10: client.AlreadyDone, 2 * onceTTL: client.Ran,
	} {
		withOnce(t, func(o *onceTest) {
			o.wantRan(func(context.Context) {
				returns := time.Now().Add(onceTTL/2 + outage)
				o.links.delay(func(string, []byte) time.Duration { return time.Until(returns) })
				time.Sleep(onceTTL / 2)
			})
			o.want(want, o.second, "1")
		})
	}
}

// The refusal of the mark lasts for two seconds, or for good.
func TestOnceReturnsRanIfTheMarkIsRefused(t *testing.T) {
	t.Parallel()
	for refusal, want := range map[fault]client.Outcome{
		overQuota: client.AlreadyDone, closedAfter: client.AlreadyDone, denied: client.Ran,
	} {
		withOnce(t, func(o *onceTest) {
			var logged syncLog
			faults := &stepFaults{plan: []injection{{step{"JOB.DONE", 1}, refusal}}}
			defer faults.relays.Wait()
			c := o.clientWith(func(options *client.Options) {
				faults.intercept(options)
				options.Logger = slog.New(slog.NewTextHandler(&logged, nil))
			})
			defer closeClient(o.t, c)
			locker := result(c.NewLocker(client.SessionOptions{}))
			o.want(client.Ran, locker, "1")
			must(locker.Close(o.t.Context()))
			o.want(want, o.second, "1")
			if text := logged.text.String(); strings.Contains(text, "NOPERM") != (want == client.Ran) {
				o.t.Errorf("%s: the log is %q", refusal.name, text)
			}
		})
	}
}

// Three instances run each tick late and repeat failures, while leaders die, also during the work.
func TestOnceSucceedsOncePerTickThroughFailovers(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	withOnce(t, func(o *onceTest) {
		const ticks, period = 12, 5 * time.Second
		var attempts, successes [ticks]atomic.Int32
		var instances sync.WaitGroup
		work := func(tick int) error {
			if attempts[tick].Add(1) == 1 && tick%3 == 0 {
				return errors.New("the work fails")
			}
			if tick%4 == 1 {
				leader := o.cluster.AwaitLeader(-1)
				instances.Go(func() { o.killAndRestart(leader, period) })
			}
			successes[tick].Add(1)
			return nil
		}
		for i := range 3 {
			c := o.client()
			defer closeClient(o.t, c)
			locker := result(c.NewLocker(client.SessionOptions{TTL: onceTTL}))
			defer func() { _ = locker.Close(o.t.Context()) }()
			for tick := range ticks {
				instances.Go(func() {
					time.Sleep(time.Duration(tick)*period + time.Duration(i/2)*7*time.Second)
					for range 100 {
						got, _ := locker.Once(o.t.Context(), "job", strconv.Itoa(tick),
							func(context.Context, uint64) error { return work(tick) })
						if got == client.Ran || got == client.AlreadyDone {
							return
						}
						time.Sleep(100 * time.Millisecond)
					}
				})
			}
		}
		instances.Wait()
		for tick := range ticks {
			if n := successes[tick].Load(); n != 1 {
				o.t.Errorf("tick %d succeeded %d times", tick, n)
			}
		}
	})
}

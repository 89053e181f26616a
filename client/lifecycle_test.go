package client_test

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/internal/testkit/testsize"
)

const (
	stopTime    = 300 * time.Millisecond // that the holder's function needs after its context ends
	reserveTime = 15 * time.Second       // LockDelay or Grace
	defaultTTL  = client.DefaultSessionTTL
	pollTime    = defaultTTL/3 + 100*time.Millisecond // until a keepalive reports a loss
)

// holderKind runs work exclusively until ctx ends, again after each loss. reserve is its LockDelay
// or Grace.
type holderKind func(
	ctx context.Context, l *client.Locker, id string, reserve time.Duration,
	work func(context.Context) error,
) error

var holderKinds = map[string]holderKind{
	"lock": runLock, "election": runElection, "worker": runWorker,
}

func runLock(
	ctx context.Context, l *client.Locker, _ string, reserve time.Duration,
	work func(context.Context) error,
) error {
	for ctx.Err() == nil {
		err := l.Do(ctx, "job", func(ctx context.Context, _ uint64) error { return work(ctx) },
			client.LockDelay(reserve))
		if errors.Is(err, client.ErrClosed) {
			return err
		}
	}
	return nil
}

func runElection(
	ctx context.Context, l *client.Locker, id string, reserve time.Duration,
	work func(context.Context) error,
) error {
	return l.Client().Election("job").Run(ctx, client.SessionOptions{}, id,
		func(ctx context.Context, _ *client.Leadership) error { return work(ctx) },
		client.LockDelay(reserve))
}

func runWorker(
	ctx context.Context, l *client.Locker, id string, reserve time.Duration,
	work func(context.Context) error,
) error {
	config := client.WorkerConfig{ID: id, Grace: reserve, Logger: slog.New(slog.DiscardHandler)}
	return l.Client().Pool("jobs").RunAndSurvivePanic(ctx, config,
		func(ctx context.Context, _ int, _ uint64) error { return work(ctx) })
}

// lifecycle has a holder and a rival that compete for one lock, election or partition.
type lifecycle struct {
	*lockerTest
	kind    holderKind
	reserve time.Duration
	rival   *client.Locker
	running sync.WaitGroup

	cancel    context.CancelFunc // of the holder
	ended     chan error         // the holder's result
	panics    chan struct{}      // closed to make the holder's function panic
	onCancel  func()             // called when the context of the holder's function has ended
	inside    atomic.Int32
	returned  atomic.Bool    // a function of the holder has returned
	started   chan time.Time // of every function
	cancelled chan time.Time // of the holder's functions
}

func withLifecycle(
	t *testing.T, kind holderKind, reserve time.Duration, test func(*testing.T, *lifecycle),
) {
	t.Helper()
	withLocker(t, func(t *testing.T, l *lockerTest) {
		c := &lifecycle{
			lockerTest: l, kind: kind, reserve: reserve, onCancel: func() {},
			ended: make(chan error, 1), panics: make(chan struct{}),
			started: make(chan time.Time, 100), cancelled: make(chan time.Time, 100),
		}
		l.start(featureUser)
		result(l.operator.Pool("jobs").Create(t.Context(), client.PoolSettings{Partitions: 1}))
		c.rival = result(l.operator.NewLocker(client.SessionOptions{}))
		test(t, c)
	})
}

// run starts the holder, and the rival as soon as the holder works.
func (c *lifecycle) run() (stop func()) {
	all, cancelAll := context.WithCancel(c.t.Context())
	var holder context.Context
	holder, c.cancel = context.WithCancel(all)
	c.running.Go(func() {
		defer func() { _ = recover() }() // as net/http does
		c.ended <- c.kind(holder, c.locker, "holder", c.reserve, func(ctx context.Context) error {
			defer c.enter()()
			select {
			case <-ctx.Done():
			case <-c.panics:
				c.cancelled <- time.Now()
				panic("test")
			}
			c.cancelled <- time.Now()
			c.onCancel()
			time.Sleep(stopTime)
			c.returned.Store(true)
			return context.Cause(ctx)
		})
	})
	c.running.Go(func() {
		for c.inside.Load() == 0 && all.Err() == nil {
			time.Sleep(100 * time.Millisecond)
		}
		_ = c.kind(all, c.rival, "rival", 0, func(ctx context.Context) error {
			defer c.enter()()
			<-ctx.Done()
			return nil
		})
	})
	return func() {
		cancelAll()
		c.running.Wait()
		must(c.rival.Close(c.t.Context()))
	}
}

func (c *lifecycle) enter() (leave func()) {
	if c.inside.Add(1) > 1 {
		c.t.Error("two functions run at once")
	}
	c.started <- time.Now()
	return func() { c.inside.Add(-1) }
}

// span is a range of times after a fault.
type span struct{ from, to time.Duration }

func (c *lifecycle) wantEvent(what string, events <-chan time.Time, since time.Time, want span) {
	c.t.Helper()
	select {
	case at := <-events:
		if got := at.Sub(since); got < want.from || got > want.to {
			c.t.Errorf("%s after %v, want %v to %v", what, got, want.from, want.to)
		}
	case <-time.After(2 * time.Minute):
		c.t.Errorf("%s never", what)
	}
}

// cutOff separates the holder from the cluster until its function is told to stop.
func (c *lifecycle) cutOff() {
	c.onCancel = func() { c.links.delay(nil) }
	c.links.delayCommand("", hung)
}

func (c *lifecycle) killHolder() {
	for _, id := range c.sessions() {
		result(c.operator.KillSession(c.t.Context(), id, "test", false))
	}
	for info, err := range c.operator.Sessions(c.t.Context(), client.ListOptions{Match: "holder"}) {
		must(err)
		result(c.operator.KillSession(c.t.Context(), info.ID, "test", false))
	}
}

const outageTime = 20 * time.Second

func (c *lifecycle) outage() {
	c.eachNode(c.kill)
	time.Sleep(outageTime)
	c.eachNode(c.restart)
}

func (c *lifecycle) cancelAndClose() {
	c.cancel()
	c.want(c.locker.Close(c.t.Context()), nil)
	if !c.returned.Load() {
		c.t.Error("Close returned before the function")
	}
}

// lifecycleCases give the times, from the fault on, at which the holder's function is told to stop
// and the next function starts. That is the rival's, except that a worker gets its own place back.
var lifecycleCases = map[string]struct {
	fault       func(*lifecycle)
	reserve     time.Duration
	stops, next span
	worker      span // next for a worker, if it differs
}{
	"pause": {
		fault: func(c *lifecycle) { c.suspend() },
		stops: span{0, 250 * time.Millisecond}, next: span{stopTime, time.Second},
	},
	"pause with a reservation": {
		fault: func(c *lifecycle) { c.suspend() }, reserve: reserveTime,
		stops: span{0, 250 * time.Millisecond},
		next:  span{reserveTime + defaultTTL*2/3, reserveTime + defaultTTL + time.Second},
		// Grace reserves the partition for the worker itself.
		worker: span{stopTime, time.Second},
	},
	"cut off with a reservation": {
		fault: (*lifecycle).cutOff, reserve: reserveTime,
		stops:  span{defaultTTL / 3, defaultTTL * 9 / 11},
		next:   span{reserveTime + defaultTTL*2/3, reserveTime + defaultTTL + time.Second},
		worker: span{defaultTTL / 3, reserveTime},
	},
	"killed session": {
		fault: (*lifecycle).killHolder,
		stops: span{0, pollTime}, next: span{stopTime, pollTime + time.Second},
	},
	"killed session with a reservation": {
		fault: (*lifecycle).killHolder, reserve: reserveTime,
		stops:  span{0, pollTime},
		next:   span{reserveTime + defaultTTL*2/3, reserveTime + defaultTTL + time.Second},
		worker: span{stopTime, pollTime + time.Second},
	},
	"outage": {
		fault: (*lifecycle).outage,
		stops: span{defaultTTL / 3, defaultTTL * 9 / 11},
		next:  span{outageTime, outageTime + defaultTTL/2},
	},
	"outage with a reservation": {
		fault: (*lifecycle).outage, reserve: reserveTime,
		stops:  span{defaultTTL / 3, defaultTTL * 9 / 11},
		next:   span{outageTime + reserveTime, outageTime + reserveTime + 2*defaultTTL},
		worker: span{outageTime, outageTime + defaultTTL/2},
	},
	"panic": {
		fault: func(c *lifecycle) { close(c.panics) },
		next:  span{0, 100 * time.Millisecond},
		// The partition's data may be the cause, so it moves no sooner than after a crash.
		worker: span{defaultTTL * 2 / 3, defaultTTL + time.Second},
	},
	"Close": {
		fault: (*lifecycle).cancelAndClose,
		stops: span{0, 100 * time.Millisecond}, next: span{stopTime, stopTime + 200*time.Millisecond},
	},
	"Close with a reservation": {
		fault: (*lifecycle).cancelAndClose, reserve: reserveTime,
		stops: span{0, 100 * time.Millisecond}, next: span{stopTime, stopTime + 200*time.Millisecond},
	},
}

func TestS31_LifecycleOfLocksElectionsAndWorkers(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for kindName, kind := range holderKinds {
		for name, want := range lifecycleCases {
			if kindName == "worker" && want.worker != (span{}) {
				want.next = want.worker
			}
			testsize.Sample(t, kindName+"/"+name, func(t *testing.T) {
				withLifecycle(t, kind, want.reserve, func(_ *testing.T, c *lifecycle) {
					defer c.run()()
					<-c.started
					time.Sleep(defaultTTL)
					fault := time.Now()
					want.fault(c)
					c.wantEvent("the function was stopped", c.cancelled, fault, want.stops)
					c.wantEvent("the next function started", c.started, fault, want.next)
				})
			})
		}
		t.Run(kindName+"/late cluster", func(t *testing.T) {
			withLifecycle(t, kind, 0, func(t *testing.T, c *lifecycle) {
				must(c.locker.Close(t.Context()))
				c.eachNode(c.closeDoor)
				c.start(featureUser)
				defer c.run()()
				time.Sleep(outageTime)
				c.eachNode(c.openDoor)
				c.wantEvent("the function started", c.started, time.Now(), span{0, defaultTTL / 2})
			})
		})
	}
}

func TestCloseReleasesNothingWhoseFunctionStillRuns(t *testing.T) {
	t.Parallel()
	for name, kind := range holderKinds {
		t.Run(name, func(t *testing.T) {
			withLifecycle(t, kind, 0, func(t *testing.T, c *lifecycle) {
				const slow = 2 * defaultTTL
				c.onCancel = func() { time.Sleep(slow) }
				defer c.run()()
				<-c.started
				time.Sleep(defaultTTL)
				began := time.Now()
				c.cancel()
				c.want(c.locker.Close(timeout(t, time.Second)), context.DeadlineExceeded)
				c.wantEvent("the rival started", c.started, began, span{slow, slow + time.Second})
				c.want(c.locker.Close(t.Context()), nil)
			})
		})
	}
}

func TestCloseDoesNotWaitForRunThatWasNotCancelled(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"election", "worker"} {
		t.Run(name, func(t *testing.T) {
			withLifecycle(t, holderKinds[name], 0, func(t *testing.T, c *lifecycle) {
				defer c.run()()
				<-c.started
				time.Sleep(defaultTTL)
				began := time.Now()
				c.want(c.locker.Close(timeout(t, time.Second)), nil)
				c.want(<-c.ended, client.ErrClosed)
				c.wantEvent("the rival started", c.started, began,
					span{defaultTTL * 2 / 3, defaultTTL + time.Second})
			})
		})
	}
}

func TestElectionEndsAtOnceDuringAnOutage(t *testing.T) {
	t.Parallel()
	withLifecycle(t, runElection, 0, func(t *testing.T, c *lifecycle) {
		defer c.run()()
		<-c.started
		c.eachNode(c.closeDoor)
		defer c.eachNode(c.openDoor)
		time.Sleep(outageTime)
		began := time.Now()
		c.cancel()
		if err := <-c.ended; err != nil || time.Since(began) > 0 {
			t.Errorf("Run returned %v after %v", err, time.Since(began))
		}
	})
}

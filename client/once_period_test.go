package client_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/coordd/coordd/client"
)

// wantPer is want for a job with a period.
func (o *onceTest) wantPer(
	want client.Outcome, locker *client.Locker, period time.Duration, options ...client.OnceOption,
) {
	o.t.Helper()
	ran := false
	got, err := locker.OncePer(o.t.Context(), "job", period,
		func(context.Context, uint64) error { ran = true; return nil }, options...)
	if got != want || err != nil || ran != (want == client.Ran) {
		o.t.Errorf("got %q, %v, and the work ran: %v; want %q", got, err, ran, want)
	}
}

func TestOncePerSkipsForHalfAPeriod(t *testing.T) {
	t.Parallel()
	for _, period := range []time.Duration{time.Second, 10 * time.Second, 100 * time.Second} {
		withOnce(t, func(o *onceTest) {
			failure := errors.New("the work fails")
			_, err := o.first.OncePer(o.t.Context(), "job", period,
				func(context.Context, uint64) error { return failure })
			if !errors.Is(err, failure) {
				o.t.Errorf("got %v", err)
			}
			o.wantPer(client.Ran, o.first, period)
			time.Sleep(period * 4 / 10)
			o.wantPer(client.AlreadyDone, o.second, period)
			time.Sleep(period * 2 / 10)
			o.wantPer(client.Ran, o.second, period)
			o.wantState("job", "free")
		})
	}
}

// A call reaches the cluster, or gets the lock, only after more than half a period.
func TestOncePerCountsFromTheStartOfACall(t *testing.T) {
	t.Parallel()
	const period, delay = 10 * time.Second, 7 * time.Second
	for name, holdBack := range map[string]func(*onceTest){
		"a holder": func(o *onceTest) {
			time.AfterFunc(delay, result(o.second.Mutex("job").Lock(o.t.Context())).ReleaseLater)
		},
		"a silent node": func(o *onceTest) {
			must(o.first.Ready(o.t.Context()))
			returns := time.Now().Add(delay)
			o.links.delay(func(string, []byte) time.Duration {
				if time.Now().Before(returns) {
					return hung
				}
				return 0
			})
		},
	} {
		t.Run(name+" delays a success", func(t *testing.T) {
			withOnce(t, func(o *onceTest) {
				holdBack(o)
				o.wantPer(client.Ran, o.first, period, client.MaxWait(time.Minute))
				o.wantPer(client.Ran, o.second, period)
			})
		})
		t.Run(name+" delays a copy", func(t *testing.T) {
			withOnce(t, func(o *onceTest) {
				o.wantPer(client.Ran, o.second, period)
				holdBack(o)
				o.wantPer(client.AlreadyDone, o.first, period, client.MaxWait(time.Minute))
			})
		})
	}
}

// A node that resumes after a pause finds a request whose age is long out of date.
func TestOncePerCorrectsARequestThatArrivesLate(t *testing.T) {
	t.Parallel()
	const period, delay = 10 * time.Second, 6 * time.Second
	for _, limit := range []time.Duration{0, time.Minute} {
		withOnce(t, func(o *onceTest) {
			must(o.first.Ready(o.t.Context()))
			o.wantPer(client.Ran, o.second, period)
			returns := time.Now().Add(delay)
			o.links.delay(func(string, []byte) time.Duration { return time.Until(returns) })
			o.wantPer(client.AlreadyDone, o.first, period, client.MaxWait(limit))
			time.Sleep(time.Second)
			o.wantPer(client.Ran, o.second, period) // the lock is free again
		})
	}
}

func TestOncePerSkipsAWaiterAfterALongRun(t *testing.T) {
	t.Parallel()
	withOnce(t, func(o *onceTest) {
		var waiting sync.WaitGroup
		defer waiting.Wait()
		result(o.first.OncePer(o.t.Context(), "job", time.Second, func(context.Context, uint64) error {
			waiting.Go(func() {
				o.wantPer(client.AlreadyDone, o.second, time.Second, client.MaxWait(time.Minute))
			})
			time.Sleep(5 * time.Second)
			return nil
		}))
	})
}

func TestOncePerChecksItsPeriod(t *testing.T) {
	t.Parallel()
	withOnce(t, func(o *onceTest) {
		const longest = 400 * 24 * time.Hour
		for _, period := range []time.Duration{-time.Hour, 0, time.Second - 1, longest + 1} {
			if _, err := o.first.OncePer(o.t.Context(), "job", period, o.succeed); err == nil {
				o.t.Errorf("the period %v was accepted", period)
			}
		}
		o.wantPer(client.Ran, o.first, longest, client.KeepMark(longest))
	})
}

package client_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/coordd/coordd/client"
)

func TestMarkDoneMarksTheRunAndKeepsTheLock(t *testing.T) {
	t.Parallel()
	withOnce(t, func(o *onceTest) {
		o.wantRan(func(ctx context.Context) {
			began := time.Now()
			client.MarkDone(ctx)
			client.MarkDone(ctx)
			if took := time.Since(began); took != 0 {
				o.t.Errorf("MarkDone waited for %v", took)
			}
			time.Sleep(time.Second)
			o.want(client.AlreadyDone, o.second, "1")
			o.want(client.RunningElsewhere, o.second, "2")
		})
		o.want(client.Ran, o.second, "2")
	})
}

// For the cluster, a runner that is cut off for longer than its TTL has crashed.
func TestMarkDoneSurvivesALossDuringTheCleanUp(t *testing.T) {
	t.Parallel()
	withOnce(t, func(o *onceTest) {
		o.wantRan(func(ctx context.Context) {
			client.MarkDone(ctx)
			time.Sleep(time.Second)
			o.links.delay(func(string, []byte) time.Duration { return time.Minute })
			<-ctx.Done()
			time.Sleep(onceTTL)
			o.wantState("job", "free")
			o.want(client.AlreadyDone, o.second, "1")
			o.links.delay(nil)
		})
	})
}

func TestMarkDoneMarksWorkThatThenFails(t *testing.T) {
	t.Parallel()
	failure := errors.New("the clean-up fails")
	for _, panics := range []bool{false, true} {
		withOnce(t, func(o *onceTest) {
			func() {
				defer func() { _ = recover() }()
				got, err := o.during(func(ctx context.Context) error {
					client.MarkDone(ctx)
					if panics {
						panic(failure)
					}
					return failure
				})
				if got != "" || !errors.Is(err, failure) || panics {
					o.t.Errorf("got %q, %v", got, err)
				}
			}()
			o.want(client.AlreadyDone, o.second, "1")
			o.want(client.Ran, o.second, "2")
		})
	}
}

func TestMarkDoneAfterTheWorkDoesNothing(t *testing.T) {
	t.Parallel()
	withOnce(t, func(o *onceTest) {
		leaked := make(chan context.Context, 1)
		_, _ = o.during(func(ctx context.Context) error {
			leaked <- ctx
			return errors.New("the work fails")
		})
		client.MarkDone(<-leaked)
		client.MarkDone(o.t.Context())
		time.Sleep(time.Second)
		o.want(client.Ran, o.second, "1")
	})
}

// A quota's refusal is temporary. The other is that of a node of release 0.15.
func TestMarkDoneWithARefusedEarlyMark(t *testing.T) {
	t.Parallel()
	unknown := fault{refusal: `ERR JOB.DONE does not know "HOLD" here; see HELP JOB.DONE`}
	for refusal, meanwhile := range map[fault]client.Outcome{
		overQuota: client.AlreadyDone, unknown: client.RunningElsewhere,
	} {
		withOnce(t, func(o *onceTest) {
			faults := &stepFaults{plan: []injection{{step{"JOB.DONE", 1}, refusal}}}
			defer faults.relays.Wait()
			locker := result(o.clientWith(faults.intercept).NewLocker(client.SessionOptions{}))
			defer o.closeWithClient(locker)
			result(locker.Once(o.t.Context(), "job", "1", func(ctx context.Context, _ uint64) error {
				client.MarkDone(ctx)
				time.Sleep(3 * refusalTime)
				o.want(meanwhile, o.second, "1")
				return nil
			}))
			o.want(client.AlreadyDone, o.second, "1")
		})
	}
}

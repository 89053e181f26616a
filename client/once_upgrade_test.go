package client_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode"
	"github.com/coordd/coordd/raftnode/clustertest"
)

// versionBeforeJobs is the machine version of release 0.14.
const versionBeforeJobs = 15

// withUnfinalized is withOnce for a cluster whose nodes are upgraded, but not its machine version.
func withUnfinalized(t *testing.T, test func(*onceTest)) {
	t.Helper()
	withFaultsOn(t, func(t *testing.T) *served {
		version := uint32(versionBeforeJobs)
		s := startServedWith(t, lockUser, clustertest.Options{
			Configure: func(_ int, config *raftnode.Config) { config.MachineVersion = version },
		})
		// Founders that knew a later version would reach it without a finalization.
		s.cluster.Do(0, command.Setting{Key: command.ReservedPrefix + "founders-version", Value: "15"})
		version = 0
		for i := range s.cluster.Size() {
			s.killAndRestart(i, time.Second)
		}
		return s
	}, onceWith(test))
}

// atBothVersions runs a test before and after the finalization.
func atBothVersions(t *testing.T, test func(*onceTest)) {
	t.Helper()
	t.Run("unfinalized", func(t *testing.T) { withUnfinalized(t, test) })
	t.Run("newest", func(t *testing.T) { withOnce(t, test) })
}

// finalize tries again while the leader has not reconnected to a node that was restarted.
func (o *onceTest) finalize() {
	err := errors.New("not tried")
	for attempt := 0; err != nil && attempt < 10; attempt++ {
		err = o.cluster.Node(o.cluster.AwaitLeader(-1)).FinalizeUpgrade(o.t.Context())
		time.Sleep(time.Second)
	}
	must(err)
}

func TestOnceBeforeTheFinalizationRefusesWhatNeedsIt(t *testing.T) {
	t.Parallel()
	withUnfinalized(t, func(o *onceTest) {
		ctx, long := o.t.Context(), client.KeepMark(25*time.Hour)
		for _, err := range []error{
			errorOf(o.first.OncePer(ctx, "job", time.Hour, o.succeed)),
			errorOf(o.first.Once(ctx, "job", "1", o.succeed, long)),
		} {
			if err == nil || !strings.Contains(err.Error(), "finaliz") || o.runs.Load() != 0 {
				o.t.Errorf("got %v after %d runs", err, o.runs.Load())
			}
		}
		o.want(client.Ran, o.first, "0")
		time.Sleep(time.Second) // the node releases the mark's lock only after its reply
		left := result(o.other.Info(ctx, "job#once:0")).ReservedFor
		if left < 24*time.Hour-time.Minute || left > 24*time.Hour {
			o.t.Errorf("the default mark lasts for %v more", left)
		}
		o.finalize()
		o.want(client.AlreadyDone, o.second, "0")
		o.want(client.Ran, o.first, "1", long)
		o.wantPer(client.Ran, o.first, time.Hour)
	})
}

// Calls wait behind a runner, for its tick and for another. None may keep the lock afterwards.
func TestOnceWaitersAroundTheFinalization(t *testing.T) {
	t.Parallel()
	for name, meanwhile := range map[string]func(*onceTest){
		"before": func(*onceTest) {}, "across": (*onceTest).finalize, "after": func(*onceTest) {},
	} {
		t.Run(name, func(t *testing.T) {
			withUnfinalized(t, func(o *onceTest) {
				if name == "after" {
					o.finalize()
				}
				var waiting sync.WaitGroup
				wait := func(want client.Outcome, tick string) {
					waiting.Go(func() { o.want(want, o.second, tick, client.MaxWait(time.Minute)) })
					time.Sleep(time.Second)
				}
				o.wantRan(func(context.Context) {
					wait(client.AlreadyDone, "1")
					wait(client.AlreadyDone, "1")
					wait(client.Ran, "2")
					wait(client.AlreadyDone, "2")
					meanwhile(o)
				})
				began := time.Now()
				waiting.Wait()
				if took := time.Since(began); took > time.Second {
					o.t.Errorf("the waiters took %v", took)
				}
				time.Sleep(time.Second)
				o.wantState("job", "free")
			})
		})
	}
}

// A program of release 0.14 marks the tick with a lock while a call waits.
func TestOnceSeesTheMarkOfRelease014(t *testing.T) {
	t.Parallel()
	atBothVersions(t, func(o *onceTest) {
		ctx := o.t.Context()
		old := o.session(o.other, onceTTL)
		held := result(old.Lock(ctx, "job"))
		time.AfterFunc(time.Second, func() {
			must(result(old.TryLock(ctx, "job#once:1", client.AtLeast(time.Hour))).Release(ctx))
			must(held.Release(ctx))
		})
		o.want(client.AlreadyDone, o.first, "1", client.MaxWait(time.Minute))
		o.want(client.AlreadyDone, o.first, "1")
		time.Sleep(time.Second)
		o.wantState("job", "free")
	})
}

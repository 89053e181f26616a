package pubsub

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/transporttest"
)

// recorder is a Subscriber that records the calls it receives.
type recorder struct{ calls chan string }

func newRecorder() *recorder { return &recorder{make(chan string, 16)} }

func (r *recorder) Deliver(m Message) { r.calls <- fmt.Sprintf("%s=%s", m.Channel, m.Payload) }

func (r *recorder) Invalidate(_ int64, keys []string) bool {
	r.calls <- fmt.Sprint(keys)
	return true
}

func (*recorder) ClientKey(key string) (string, bool) { return key, true }

func (r *recorder) Disconnect() { r.calls <- "disconnect" }

// want checks the calls since the previous check, once the service is idle.
func (r *recorder) want(t *testing.T, want string) {
	t.Helper()
	synctest.Wait()
	var calls []string
	for len(r.calls) > 0 {
		calls = append(calls, <-r.calls)
	}
	if got := strings.Join(calls, " "); got != want {
		t.Errorf("got calls %q, want %q", got, want)
	}
}

type fixture struct {
	*Service
	watching bool // the node reports changes
	set      func(key string)
}

// withService runs a test in a synctest bubble. Every change has the keyspace event "set".
func withService(t *testing.T, test func(*testing.T, *fixture)) {
	synctest.Test(t, func(t *testing.T) {
		node, f := transporttest.NewFrozenNode(), &fixture{}
		var goroutines sync.WaitGroup
		t.Cleanup(goroutines.Wait)
		f.Service = New(Config{
			Node: node, Stopping: t.Context(), Go: goroutines.Go, Logger: slog.New(slog.DiscardHandler),
			WatchChanges: func(watch func(command.SessionID, []fsm.Event)) {
				f.watching = watch != nil
				node.TellChanges(watch)
			},
			Connected:    context.Background,
			Channel:      func(published string) string { return published },
			KeyEvents:    func(*fsm.Event) string { return "$set" },
			EventClasses: func() string { return "$K" },
		})
		f.set = func(key string) {
			ops := []command.Op{command.Set{Name: command.Name{Key: key}}}
			if _, err := node.Execute(t.Context(), node.OpenLane(), ops); err != nil {
				t.Fatal(err)
			}
		}
		test(t, f)
	})
}

func TestNodeReportsChangesOnlyWhileNeeded(t *testing.T) {
	withService(t, func(t *testing.T, f *fixture) {
		check := func(when string, want bool) {
			t.Helper()
			if f.watching != want {
				t.Errorf("%s: watching = %t, want %t", when, f.watching, want)
			}
		}
		sub := newRecorder()
		f.SetSubscribed(sub, Pattern, true, "news*")
		check("unrelated subscription", false)
		f.SetSubscribed(sub, Channel, true, "__keyspace@0__:a", "__keyspace@0__:b")
		check("keyspace subscriptions", true)
		f.SetSubscribed(sub, Channel, false, "__keyspace@0__:b", "__keyspace@0__:never")
		f.Track(sub, 0, TrackingOptions{})
		f.Track(sub, 0, TrackingOptions{NoLoop: true}).Stop()
		f.set("a")
		sub.want(t, "__keyspace@0__:a=set")
		f.SetSubscribed(sub, Channel, false, "__keyspace@0__:a")
		check("last subscription removed", false)
	})
}

func TestQueueOverflowIsReported(t *testing.T) {
	withService(t, func(t *testing.T, f *fixture) {
		reader, keyspace, other := newRecorder(), newRecorder(), newRecorder()
		tracker := f.Track(reader, 0, TrackingOptions{})
		tracker.BeginRead("a", false)
		tracker.EndBatch()
		f.SetSubscribed(keyspace, Pattern, true, "*")
		f.SetSubscribed(other, Pattern, true, "news*")
		f.changes.bytes = maxQueuedBytes
		f.set("b")
		reader.want(t, "[]")
		keyspace.want(t, "disconnect")
		other.want(t, "")
	})
}

func TestInvalidationWaitsForInFlightReply(t *testing.T) {
	for _, broadcast := range []bool{false, true} {
		withService(t, func(t *testing.T, f *fixture) {
			reader := newRecorder()
			tracker := f.Track(reader, 0, TrackingOptions{Broadcast: broadcast})
			tracker.BeginRead("a", false)
			f.set("a")
			reader.want(t, "")
			tracker.EndBatch()
			reader.want(t, "[a]")
		})
	}
}

func TestFullTableEvictsUnchangedKeys(t *testing.T) {
	withService(t, func(t *testing.T, f *fixture) {
		reader := newRecorder()
		tracker := f.Track(reader, 0, TrackingOptions{})
		tracker.BeginRead("a", false)
		tracker.EndBatch()
		f.tracking.bytes += maxTrackedBytes
		tracker.BeginRead("b", false)
		tracker.EndBatch()
		reader.want(t, "[a] [b]")
		f.tracking.bytes -= maxTrackedBytes
		tracker.BeginRead("c", false)
		tracker.Stop()
		if counts := f.TrackingCounts(); counts != (TrackingCounts{}) || f.tracking.bytes != 0 {
			t.Errorf("after Stop: got %+v and %d bytes, want none", counts, f.tracking.bytes)
		}
	})
}

func TestLagDetector(t *testing.T) {
	now := time.Unix(1, 0)
	var lag lagDetector
	for _, step := range []struct {
		name               string
		leader             string
		committed, applied uint64
		want               bool
	}{
		{"all applied", "n1", 10, 10, true},
		{"new commits", "n1", 20, 10, true},
		{"short lag", "n1", 30, 15, true},
		{"long lag", "n1", 40, 19, false},
		{"caught up", "n1", 40, 20, true},
		{"no leader", "", 40, 40, false},
	} {
		status := transport.Status{LeaderID: step.leader}
		status.CommitIndex, status.AppliedIndex = step.committed, step.applied
		if got := lag.upToDate(status, now); got != step.want {
			t.Errorf("%s: upToDate = %t, want %t", step.name, got, step.want)
		}
		now = now.Add(maxApplyLag / 2)
	}
}

func TestLagFlushesOnlyClientsThatCacheValues(t *testing.T) {
	withService(t, func(t *testing.T, f *fixture) {
		reader, locker, broadcast := newRecorder(), newRecorder(), newRecorder()
		for sub, byScript := range map[*recorder]bool{reader: false, locker: true} {
			tracker := f.Track(sub, 0, TrackingOptions{})
			tracker.BeginRead("a", byScript)
			tracker.EndBatch()
		}
		f.Track(broadcast, 0, TrackingOptions{Broadcast: true}) // it reads on another connection
		f.tracking.invalidateAll(false)
		reader.want(t, "[]")
		locker.want(t, "")
		broadcast.want(t, "[]")
		f.tracking.invalidateAll(true)
		reader.want(t, "")
		locker.want(t, "[]")
		broadcast.want(t, "[]")
	})
}

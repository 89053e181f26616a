package client

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/client/internal/conn"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
)

const windowFullReply = "LIMIT move the low-water mark"

// errorReplies maps every error that a node can send to whether a release must be repeated.
func errorReplies() map[string]bool {
	replies := map[string]bool{
		"ERR max number of clients reached": true, "FUTURE code": true, windowFullReply: true,
	}
	passing := []string{"LOADING", "BUSY", "UNKNOWN", "TIMEOUT", "CANCELLED", "OOM", "QUOTA", "NOAUTH"}
	for _, row := range transport.Outcomes {
		if row.Code != command.CodeNone {
			replies[row.Code.Prefix()+" refused"] = slices.Contains(passing, row.Code.Prefix())
		}
	}
	return replies
}

func TestReleaseIsRepeatedOrReportedAfterEveryError(t *testing.T) {
	t.Parallel()
	for line, repeated := range errorReplies() {
		t.Run(line, func(t *testing.T) {
			inBubble(t, func(t *testing.T, cluster *fakeCluster, _ *Client, session *Session) {
				held := mustTry(t, session, "job")
				cluster.refuse("LOCK.RELEASE", line, 20*time.Second)
				err := held.Release(t.Context())
				gone := line == "NOTHELD refused" || line == "NOSESSION refused" || line == "STALE refused"
				if (err == nil) != (repeated || gone) {
					t.Errorf("Release returned %v", err)
				}
				wantReleases(t, cluster, repeated)
			})
		})
	}
}

func TestLeaseReleaseIsRepeatedOrReportedAfterEveryError(t *testing.T) {
	t.Parallel()
	replies := errorReplies()
	delete(replies, windowFullReply) // a lease has no request numbers
	for line, repeated := range replies {
		t.Run(line, func(t *testing.T) {
			inBubble(t, func(t *testing.T, cluster *fakeCluster, c *Client, _ *Session) {
				lease, err := c.TryLease(t.Context(), "job", time.Hour)
				if err != nil {
					t.Fatal(err)
				}
				cluster.refuse("LOCK.RELEASE", line, 20*time.Second)
				if err := lease.Release(t.Context()); (err == nil) != (line == "NOTHELD refused") {
					t.Errorf("Release returned %v", err)
				}
				wantReleases(t, cluster, repeated)
			})
		})
	}
}

// wantReleases checks the attempts of a release that is refused for 20 s.
func wantReleases(t *testing.T, cluster *fakeCluster, repeated bool) {
	t.Helper()
	time.Sleep(22 * time.Second)
	limit := 1
	if repeated {
		limit = 70
		stillHeld(t, cluster)
	}
	if sent := cluster.commands("LOCK.RELEASE"); sent > limit {
		t.Errorf("the release was sent %d times, want at most %d", sent, limit)
	}
}

func TestFailingCleanupsDoNotBlockOthers(t *testing.T) {
	t.Parallel()
	for _, failingRank := range []uint64{0, 500, lastRank} {
		t.Run(fmt.Sprint(failingRank), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				queue := cleanupQueue{window: conn.MaxInFlight}
				start := func(rank uint64, attempt func() error) {
					go func() { _ = queue.run(t.Context(), cleanup{rank: rank}, attempt) }()
				}
				for range 10 {
					start(failingRank, func() error { return context.DeadlineExceeded })
				}
				time.Sleep(time.Minute)
				var answered atomic.Int64
				for rank := range uint64(1000) {
					start(rank+1, func() error { answered.Add(1); return nil })
				}
				time.Sleep(3 * maxPause)
				if answered.Load() != 1000 {
					t.Errorf("%d of 1000 entries were sent", answered.Load())
				}
			})
		})
	}
}

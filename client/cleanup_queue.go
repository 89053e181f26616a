package client

import (
	"cmp"
	"context"
	"math"
	"slices"
	"sort"
	"sync"
	"time"

	"github.com/coordd/coordd/client/internal/conn"
)

// cleanupQueue schedules the releases, cancels and acknowledgements that a client repeats in the
// background. They share one back-off, so a failing client's traffic does not grow with its past
// calls: after a failure only one is sent, and each answer lets two more follow.
//
// Each pause switches between two orders. One is by rank. The other puts the latest failures last,
// so that an entry that always fails cannot block the others.
type cleanupQueue struct {
	mu        sync.Mutex
	waiting   []*cleanup // sorted by compare; equal entries are first in, first out
	byFailure bool       // the current order
	running   int        // attempts in flight
	window    int        // the limit of running; 0 during a pause
	failures  int        // pauses since the last answer
}

// cleanup is an entry of the queue.
type cleanup struct {
	// rank is the request number, if there is one. A session whose stored replies are at their limit
	// accepts only its lowest number, so that must not wait behind the others.
	rank uint64
	// expires is when a lease has expired, unless the cluster had no leader meanwhile. It is zero for
	// an entry that ends with its session.
	expires time.Time
	failed  time.Time       // when its last attempt failed; zero before that
	done    <-chan struct{} // of its context
	turn    chan error      // nil starts an attempt; an error ends the entry
}

// lastRank is for requests that a quota can refuse, which must not delay releases.
const lastRank = math.MaxUint64

// oneAttempt reports a refused handshake as an UnreachableError, because that is no answer.
var oneAttempt = patience{attempts: 1, repeat: true, insists: true}

// run calls attempt until the cluster has answered or ctx ends, and returns the last error.
func (q *cleanupQueue) run(ctx context.Context, entry cleanup, attempt func() error) error {
	entry.done, entry.turn = ctx.Done(), make(chan error, 1)
	for {
		if err := q.awaitTurn(ctx, &entry); err != nil {
			return &UnreachableError{Sent: true, Cause: err}
		}
		err := attempt()
		q.finish(err, ctx.Err() != nil)
		if isAnswer(err) {
			return err
		}
		entry.failed = time.Now()
	}
}

// compare orders the waiting entries. The mutex must be held.
func (q *cleanupQueue) compare(a, b *cleanup) int {
	if q.byFailure && !a.failed.Equal(b.failed) {
		return a.failed.Compare(b.failed)
	}
	return cmp.Compare(a.rank, b.rank)
}

func (q *cleanupQueue) awaitTurn(ctx context.Context, entry *cleanup) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	q.mu.Lock()
	at := sort.Search(len(q.waiting), func(i int) bool { return q.compare(q.waiting[i], entry) > 0 })
	q.waiting = slices.Insert(q.waiting, at, entry)
	q.admitAndUnlock()
	defer context.AfterFunc(ctx, func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		q.drop(context.Cause(ctx), func(other *cleanup) bool { return other.done == ctx.Done() })
	})()
	return <-entry.turn
}

// finish records the result of an attempt. A cancelled attempt says nothing about the cluster.
func (q *cleanupQueue) finish(err error, cancelled bool) {
	q.mu.Lock()
	defer q.admitAndUnlock()
	q.running--
	switch {
	case cancelled || q.window == 0:
	case isAnswer(err):
		q.window, q.failures = min(q.window+1, conn.MaxInFlight), 0
	default:
		q.window, q.failures = 0, q.failures+1
		time.AfterFunc(backOff(q.failures), func() {
			q.mu.Lock()
			q.window = 1
			q.byFailure = !q.byFailure
			slices.SortStableFunc(q.waiting, q.compare)
			q.admitAndUnlock()
		})
		if isDenied(err) { // a user that cannot log in never learns that its leases have expired
			q.drop(err, func(entry *cleanup) bool {
				return !entry.expires.IsZero() && time.Since(entry.expires) > 0
			})
		}
	}
}

// drop ends the waiting entries that match. The mutex must be held.
func (q *cleanupQueue) drop(cause error, matches func(*cleanup) bool) {
	q.waiting = slices.DeleteFunc(q.waiting, func(entry *cleanup) bool {
		matched := matches(entry)
		if matched {
			entry.turn <- cause
		}
		return matched
	})
}

func (q *cleanupQueue) admitAndUnlock() {
	defer q.mu.Unlock()
	for ; len(q.waiting) > 0 && q.running < q.window; q.running++ {
		q.waiting[0].turn <- nil
		q.waiting = q.waiting[1:]
	}
}

package native

import (
	"context"
	"sync"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/syncutil"
)

// In a rebalance, every worker changes the table and every worker follows it. A pause after each
// update combines the next changes, so that the pushes do not grow with the square of the workers.
const (
	pausePerFollower = 250 * time.Microsecond
	maxTablePause    = 250 * time.Millisecond
)

// tableReads lets the followers that have the same version of a table share one read of its
// changes. The zero value is ready for use.
type tableReads struct {
	mu      sync.Mutex
	running map[command.PoolTable]*tableRead
}

// tableRead is one shared read. Its first follower runs it, and the others wait for done.
type tableRead struct {
	followers int // guarded by tableReads.mu
	done      chan struct{}

	table     command.Reply
	err       error
	cancelled bool      // err concerns only the first follower
	notBefore time.Time // of the next read
}

// join returns the read of the changes after known. If first is true, the caller must run the read
// and call finish.
func (t *tableReads) join(known command.PoolTable) (r *tableRead, first bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.running == nil {
		t.running = make(map[command.PoolTable]*tableRead)
	}
	if r = t.running[known]; r == nil {
		r = &tableRead{done: make(chan struct{})}
		t.running[known] = r
	}
	r.followers++
	return r, r.followers == 1
}

func (t *tableReads) leave(r *tableRead) {
	t.mu.Lock()
	defer t.mu.Unlock()
	r.followers--
}

func (t *tableReads) finish(known command.PoolTable, r *tableRead) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.running, known)
	r.notBefore = time.Now().Add(min(time.Duration(r.followers-1)*pausePerFollower, maxTablePause))
	close(r.done)
}

// readShared is read, together with the other followers that have the same version. A follower that
// falls behind delays no other: it reads by itself until it has their version again.
func (f *PoolFollower) readShared(ctx context.Context) (command.Reply, error) {
	reads, known := &f.service.tableReads, f.known
	for ctx.Err() == nil {
		r, first := reads.join(known)
		if first {
			syncutil.Sleep(ctx, time.Until(f.notBefore))
			r.table, r.err = f.read(ctx)
			r.cancelled = r.err != nil && ctx.Err() != nil
			reads.finish(known, r)
		} else {
			select {
			case <-r.done:
			case <-ctx.Done():
				reads.leave(r)
				continue
			}
		}
		if !r.cancelled {
			f.Take(r.table) // a failed read has no version, and changes nothing
			f.notBefore = r.notBefore
			return r.table, r.err
		}
	}
	return command.Reply{}, ctx.Err()
}

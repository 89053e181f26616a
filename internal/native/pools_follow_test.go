package native

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/transporttest"
)

// poolNode has one pool, whose version is the applied index. It counts reads.
type poolNode struct {
	transport.Node
	events         *transport.EventLog
	version, reads atomic.Int64
	deleted        atomic.Bool
}

func newPoolService() (*Service, *poolNode) {
	n := &poolNode{Node: transporttest.NewFrozenNode(), events: transport.NewEventLog()}
	n.change()
	return &Service{node: n}, n
}

func (n *poolNode) change() {
	changed := fsm.Event{Type: fsm.EventPoolChanged, Name: command.Name{Key: "p"}}
	n.events.Add(uint64(n.version.Add(1)), 0, []fsm.Event{changed})
	synctest.Wait()
}

func (n *poolNode) OpenLane() uint64 { return 1 }

func (n *poolNode) Status() transport.Status {
	return transport.Status{AppliedIndex: uint64(n.version.Load())}
}

func (n *poolNode) Execute(_ context.Context, _ uint64, ops []command.Op) ([]command.Reply, error) {
	n.reads.Add(1)
	if n.deleted.Load() {
		return []command.Reply{command.Errorf(command.CodeNoPool, "no pool")}, nil
	}
	return []command.Reply{command.Map(
		text("from"), command.Integer(int64(ops[0].(command.PoolTable).Since)),
		text("version"), command.Integer(n.version.Load()),
	)}, nil
}

func (n *poolNode) Events(
	ctx context.Context, after command.Position, most int, wanted func(*fsm.Event) bool, wait bool,
) (transport.EventPage, error) {
	return n.events.Read(ctx, after, most, wanted, wait)
}

// poolWatch is what a follower has received. version is -1 once the pool is deleted.
type poolWatch struct{ version, updates atomic.Int64 }

// watchPool starts a follower that calls received after each update.
func watchPool(ctx context.Context, t *testing.T, s *Service, received func()) *poolWatch {
	w, follower := new(poolWatch), s.FollowPool(command.PoolTable{Pool: "p"})
	go func() {
		for {
			table, err := follower.Next(ctx)
			if err != nil {
				return
			}
			if table.IsError() {
				w.version.Store(-1)
				return
			}
			from, _ := table.Lookup("from")
			version, _ := table.Lookup("version")
			if known := w.version.Swap(version.Integer); from.Integer != known {
				t.Errorf("an update from version %d follows version %d", from.Integer, known)
			}
			w.updates.Add(1)
			received()
		}
	}()
	synctest.Wait()
	return w
}

func wantVersion(t *testing.T, want int64, watches ...*poolWatch) {
	t.Helper()
	for i, w := range watches {
		if got := w.version.Load(); got != want {
			t.Fatalf("follower %d has version %d, want %d", i, got, want)
		}
	}
}

func TestPoolFollowersShareReadsAndCombineChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const workers = 200
		s, node := newPoolService()
		var watches []*poolWatch
		for range workers {
			watches = append(watches, watchPool(t.Context(), t, s, func() {}))
		}
		node.reads.Store(0)
		node.change()
		wantVersion(t, 2, watches...) // the first change is not delayed
		for range workers {
			time.Sleep(time.Millisecond)
			node.change()
		}
		time.Sleep(workers * pausePerFollower)
		wantVersion(t, 2+workers, watches...)
		if reads, updates := node.reads.Load(), watches[0].updates.Load(); reads > 10 || updates > 10 {
			t.Errorf("%d changes took %d reads, and %d updates per follower", workers, reads, updates)
		}
		node.deleted.Store(true)
		node.change()
		time.Sleep(maxTablePause)
		wantVersion(t, -1, watches...)
	})
}

func TestPoolFollowerOutlastsCancelledAndBlockedOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, node := newPoolService()
		all, cancelAll := context.WithCancel(t.Context())
		first, cancelFirst := context.WithCancel(all)
		watchPool(first, t, s, func() {})
		unblock := make(chan struct{}, 1)
		unblock <- struct{}{}
		blocked := watchPool(all, t, s, func() { <-unblock })
		healthy := watchPool(all, t, s, func() {})
		cancelFirst()
		synctest.Wait()
		for range 3 {
			node.change()
			time.Sleep(maxTablePause)
		}
		wantVersion(t, 2, blocked)
		wantVersion(t, 4, healthy)
		close(unblock)
		synctest.Wait()
		wantVersion(t, 4, blocked)
		cancelAll()
		synctest.Wait()
		if len(s.tableReads.running) > 0 {
			t.Error("a read is left without followers")
		}
	})
}

// The node may not have applied a change yet that a linearizable read returns.
func TestFirstReadOfPoolFollowerIsNotShared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, node := newPoolService()
		watchPool(t.Context(), t, s, func() {})
		node.version.Add(1)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := s.FollowPool(command.PoolTable{Pool: "p", Since: 1}).Next(ctx); err != nil {
			t.Error(err)
		}
	})
}

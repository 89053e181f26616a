package locktest

import (
	"context"
	"time"

	"github.com/coordd/coordd/internal/testkit"
	"github.com/coordd/coordd/test/jepsen-lite/history"
	"github.com/coordd/coordd/test/jepsen-lite/network"
)

// fault is one kind of fault. The trial heals the servers and the network afterwards.
type fault struct {
	name, about string
	// ofServers is true if the fault can make the servers lose a lock.
	ofServers bool
	// prepare, if not nil, runs before a holder is chosen.
	prepare func(ctx context.Context, t *trial) error
	// inject runs while the holder waits for the answer to "begin". It reports whether the fault
	// has tested the lock.
	inject func(ctx context.Context, t *trial, h *holder) (hit bool, err error)
}

var faults = []fault{
	{
		name: "failover", about: "a replica falls behind, and then the primary is killed",
		ofServers: true, prepare: lagReplica, inject: failover,
	},
	{
		name: "partition", about: "the servers are split into two groups",
		ofServers: true, inject: partition,
	},
	{
		name: "restart", about: "all servers are killed and started again",
		ofServers: true, inject: restart,
	},
	{
		name: "slow-network", about: "commands and replies are delayed",
		inject: slowNetwork,
	},
	{
		name: "isolate-holder", about: "the holder cannot reach the servers",
		inject: isolateHolder,
	},
	{
		name: "pause-holder", about: "the holder is stopped until others have taken the lock",
		inject: pauseHolder,
	},
	{
		name: "kill-holder", about: "the holder is killed before it writes",
		inject: killHolder,
	},
}

// Faults returns the names of all faults.
func Faults() (names []string) {
	for _, f := range faults {
		names = append(names, f.name)
	}
	return names
}

var cut = network.Fault{Cut: network.Drop}

// setLink sets both directions of a link.
func (t *trial) setLink(a, b string, plane network.Plane, f network.Fault) {
	t.links.Set(a, b, plane, f)
	t.links.Set(b, a, plane, f)
}

// prolong keeps a holder inside until another worker begins, but only for half of the time that its
// lock has to spare. A server that loses the lock thus lets a second worker in even if the work is
// short, and the lock does not expire because of the harness.
func (t *trial) prolong(ctx context.Context, h *holder) (wait func()) {
	done, spare := make(chan struct{}), t.lockTTL()-t.work
	go func() {
		defer close(done)
		defer h.proceed()
		left := spare/2 - time.Duration(history.Now()-h.hold.begin)
		await(ctx, left, func() bool { return t.workers.beganSince(h.hold.begin) })
	}()
	return func() { <-done }
}

// lagReplica stops replication until the last lock that the replica knows has expired.
func lagReplica(ctx context.Context, t *trial) error {
	if err := t.system.stopReplication(ctx); err != nil {
		return err
	}
	return testkit.Sleep(ctx, t.lockTTL())
}

func failover(ctx context.Context, t *trial, h *holder) (bool, error) {
	defer t.prolong(ctx, h)()
	return true, t.system.failover(ctx)
}

func partition(ctx context.Context, t *trial, h *holder) (bool, error) {
	defer t.prolong(ctx, h)()
	if err := t.system.partition(ctx, h.name); err != nil {
		return false, err
	}
	return true, testkit.Sleep(ctx, t.lockTTL()+2*time.Second)
}

func restart(ctx context.Context, t *trial, h *holder) (bool, error) {
	defer t.prolong(ctx, h)()
	t.note("kill all servers and start them again")
	t.system.killAll()
	return true, t.system.heal(ctx)
}

// slowNetwork widens the gap between two commands of a worker, in which a race can happen.
func slowNetwork(ctx context.Context, t *trial, h *holder) (bool, error) {
	delay := min(50*time.Millisecond, t.lockTTL()/20).Round(time.Millisecond)
	t.note("delay each command and each reply by %v to %v", delay, 2*delay)
	for _, worker := range t.names {
		for server := range t.system.servers() {
			t.setLink(worker, server, network.Client, network.Fault{Delay: delay, Jitter: delay})
		}
	}
	h.proceed()
	return true, testkit.Sleep(ctx, 4*time.Second)
}

func isolateHolder(ctx context.Context, t *trial, h *holder) (bool, error) {
	t.note("cut %s off from all servers", h.name)
	for server := range t.system.servers() {
		t.setLink(h.name, server, network.Client, cut)
	}
	h.proceed()
	return true, testkit.Sleep(ctx, t.lockTTL()+time.Second)
}

// pauseHolder resumes the holder after a second worker has written, and while a third hold is in
// progress. The holder's write is then stale, and its release meets another worker's lock.
func pauseHolder(ctx context.Context, t *trial, h *holder) (bool, error) {
	t.note("pause %s", h.name)
	resume := t.workers.pause(h)
	defer resume()
	if !await(ctx, t.holderTimeout(), func() bool { return t.workers.wroteSince(h.hold.begin) }) {
		t.note("resume %s; no other worker has written", h.name)
		return false, nil
	}
	if next := t.workers.intercept(ctx, t.holderTimeout()); next != nil {
		defer t.prolong(ctx, next)()
	}
	t.note("resume %s", h.name)
	resume()
	return true, nil
}

func killHolder(_ context.Context, t *trial, h *holder) (bool, error) {
	t.note("kill %s and start it again", h.name)
	t.workers.kill(h.worker)
	return true, t.workers.start(h.name)
}

// await polls a condition, and reports whether it became true in time.
func await(ctx context.Context, timeout time.Duration, condition func() bool) bool {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for !condition() {
		if testkit.Sleep(ctx, 20*time.Millisecond) != nil {
			return false
		}
	}
	return true
}

//go:build integration && linux

package conformance

import (
	"context"
	"errors"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"
)

const (
	deployTTL = 10 * time.Second
	// reaction is the time that a node has to withdraw the wait of a dead process.
	reaction = 500 * time.Millisecond
	// A node fails for faultLength in each faultPeriod. Its clients have found another node, and it
	// serves again, within recovery after that.
	faultPeriod, faultLength, recovery = 12 * time.Second, 2500 * time.Millisecond, 2 * time.Second
)

// deploy has processes that compete for one lock, while waiting ones are replaced.
type deploy struct {
	*run
	lockers []locker
	calls   []*hold // the current acquire of each process
	// deaths has the time at which each process ID was killed.
	deaths   map[int]time.Time
	nextKill time.Time

	mu     sync.Mutex
	faults []time.Time // when each began
}

// restart starts process i. The processes have the interfaces in turn, and begin at any node.
func (d *deploy) restart(i int) {
	r := *d.run
	r.program = suite.programs[i%len(suite.programs)]
	r.ownWorker()
	endpoints := d.cluster.Endpoints()
	first := rand.N(len(endpoints))
	d.queue(i, r.locker(slices.Concat(endpoints[first:], endpoints[:first])...))
}

func (d *deploy) queue(i int, l locker) {
	d.lockers[i] = l
	d.calls[i] = l.start(d.name, fields{"wait_ms": unlimited, "ttl_ms": deployTTL})
}

// replaceWaiter kills and restarts a process other than the holder, if that is due.
func (d *deploy) replaceWaiter(holder int) {
	i := rand.N(len(d.calls))
	if time.Now().Before(d.nextKill) || i == holder || d.calls[i].has("entered") {
		return
	}
	w := d.calls[i].worker
	d.must(syscall.Kill(w.PID(), []syscall.Signal{syscall.SIGKILL, syscall.SIGTERM}[rand.N(2)]))
	d.eventually("the worker exits", func() bool { return !w.Running() })
	d.deaths[w.PID()] = time.Now()
	d.restart(i)
	d.nextKill = time.Now().Add(500*time.Millisecond + rand.N(time.Second))
}

// failNodes kills or pauses one node after another. Every other fault hits the leader.
func (d *deploy) failNodes(ctx context.Context) (err error) {
	for i := 0; err == nil; i++ {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(faultPeriod - faultLength):
		}
		n := d.cluster.Nodes[rand.N(len(d.cluster.Nodes))]
		if i%2 == 0 {
			if n, _, err = d.cluster.Leader(d.Context()); err != nil {
				return err
			}
		}
		d.mu.Lock()
		d.faults = append(d.faults, time.Now())
		d.mu.Unlock()
		if i%4 == 0 || i%4 == 3 {
			n.Kill()
			time.Sleep(faultLength)
			err = d.cluster.Start(d.Context())
		} else {
			err = n.Process.Suspend()
			time.Sleep(faultLength)
			err = errors.Join(err, n.Process.Resume())
		}
	}
	return err
}

// nodeFailed reports whether a node was failing at any time between from and to.
func (d *deploy) nodeFailed(from, to time.Time) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.ContainsFunc(d.faults, func(began time.Time) bool {
		return began.Before(to) && from.Before(began.Add(faultLength+recovery))
	})
}

// nextHolder waits until a process has entered its block.
func (d *deploy) nextHolder() (holder int) {
	for start := time.Now(); time.Since(start) < timeout; time.Sleep(2 * time.Millisecond) {
		for i, h := range d.calls {
			if h.has("entered") || h.has("left") {
				return i
			}
		}
	}
	d.Fatal("the lock stays unused")
	return 0
}

var clientPID = regexp.MustCompile(`\[(\d+)\]`)

// explain checks why the lock was unused between two holds. It returns the number of the grants
// that went to dead processes.
func (d *deploy) explain(released, entered time.Time, lastToken, nextToken int64) (dead int) {
	history := d.do("LOCK.HISTORY", d.name).Elements
	granted := released
	for _, past := range slices.Backward(history) {
		if token := number(past, "token"); token <= lastToken || token >= nextToken {
			continue
		}
		pid, _ := strconv.Atoi(clientPID.FindStringSubmatch(text(past, "client"))[1])
		if died, isDead := d.deaths[pid]; isDead {
			dead++
			if granted.Sub(died) > reaction && !d.nodeFailed(died, died.Add(reaction)) {
				d.Errorf("%s got the lock %v after its death", text(past, "client"), granted.Sub(died))
			}
		}
		granted = granted.Add(time.Duration(number(past, "held_ms")) * time.Millisecond)
	}
	limit := time.Second + slack
	if d.nodeFailed(released, entered) {
		limit = deployTTL * 3 / 4
	}
	if unused := entered.Sub(released); dead == 0 && unused > limit {
		d.Errorf("the lock was unused for %v, without a dead holder", unused)
	}
	return dead
}

// The lock may stay unused only after a grant to a process that died during that grant, or while a
// node was failing.
func TestWaitersDieWhileNodesFail(t *testing.T) {
	onlyInFull(t)
	const processes = 8
	d := &deploy{
		run: newRun(t, suite.programs[0]), deaths: map[int]time.Time{},
		lockers: make([]locker, processes), calls: make([]*hold, processes),
	}
	d.cluster = d.newCluster(3, nil)
	d.must(d.cluster.Start(t.Context()))
	for i := range processes {
		d.restart(i)
	}
	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	var faulting sync.WaitGroup
	defer faulting.Wait()
	defer stop()
	faulting.Go(func() {
		if err := d.failNodes(ctx); err != nil {
			t.Error(err)
		}
	})
	var holds, dead int
	var token int64
	for released := time.Now(); ctx.Err() == nil; holds++ {
		i := d.nextHolder()
		h := d.calls[i].entered()
		// The clock of Node.js has steps of a millisecond.
		if holds > 0 && (h.token <= token || h.at.Before(released.Add(-time.Millisecond))) {
			t.Fatalf("token %d follows token %d after %v", h.token, token, h.at.Sub(released))
		}
		if holds > 0 && h.at.Sub(released) > time.Second {
			dead += d.explain(released, h.at, token, h.token)
		}
		d.replaceWaiter(i)
		time.Sleep(rand.N(300 * time.Millisecond))
		for _, other := range d.calls {
			other.waiting()
		}
		released, token = time.Now(), h.token
		h.leave(ok)
		d.queue(i, d.lockers[i])
	}
	stop()
	faulting.Wait()
	t.Logf("%d holds, %d killed waiters, %d faults of nodes, %d grants to dead processes",
		holds, len(d.deaths), len(d.faults), dead)
	if len(d.deaths) < 10 {
		t.Error("too few waiters were killed to show anything")
	}
}

//go:build integration && linux

package conformance

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/internal/testkit/cpulimit"
	"github.com/coordd/coordd/internal/testkit/testsize"
)

// usage returns the numbers of the worker's connections and threads.
func (w *worker) usage() (sockets, threads int) {
	files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", w.PID())) // the pattern is valid
	// A pair of Unix sockets wakes the thread of Python.
	local, _ := os.ReadFile("/proc/net/unix")
	for _, file := range files {
		target, _ := os.Readlink(file)
		inode, isSocket := strings.CutPrefix(strings.TrimSuffix(target, "]"), "socket:[")
		if isSocket && !strings.Contains(string(local), " "+inode+"\n") {
			sockets++
		}
	}
	tasks, _ := os.ReadDir(fmt.Sprintf("/proc/%d/task", w.PID()))
	return sockets, len(tasks)
}

func TestThousandHoldsAndWaits(t *testing.T) {
	const count, maxConnections, maxThreads = 1000, 2, 20
	body := func(r *run) {
		w := r.ownWorker()
		l := r.locker()
		baseSockets, baseThreads := w.usage()
		if r.program.threadPerHold {
			baseThreads += 2 * count
		}
		var sockets, threads int
		measure := func() {
			s, t := w.usage()
			sockets, threads = max(sockets, s-baseSockets), max(threads, t-baseThreads)
		}
		began := time.Now()
		var holds, waits []*hold
		for i := range count {
			holds = append(holds, l.start(r.numbered(i)))
		}
		for _, h := range holds {
			h.entered()
		}
		for i := range count {
			waits = append(waits, l.start(r.numbered(i), fields{"wait_ms": unlimited, "work_ms": 0}))
		}
		for i := range count {
			r.awaitQueued(r.numbered(i), 1)
		}
		r.Logf("all were held or queued after %v", time.Since(began).Round(time.Millisecond))
		// In the full form, the holds and waits outlast their TTL.
		for start := time.Now(); time.Since(start) < testsize.Pick(time.Second, 35*time.Second); {
			measure()
			time.Sleep(250 * time.Millisecond)
		}
		r.Logf("%d connections and %d threads of the package", sockets, threads)
		if sockets == 0 || sockets > maxConnections || threads > maxThreads {
			r.Errorf("want at most %d connections and %d threads", maxConnections, maxThreads)
		}
		for i := count - 1; i >= 0; i-- {
			waits[i].waiting()
			holds[i].send("leave")
			if i == count-1 {
				waits[i].entered()
			}
		}
		for i := range count {
			holds[i].expect("leaving the block", holds[i].await("left"), ok)
			waits[i].expect("the wait", waits[i].await("left"), ok)
		}
	}
	alone(t, body)
}

// The worker keeps a reference to each Locker, so no finalizer can do this.
func TestClosedLockersFreeTheirThreadsAndSockets(t *testing.T) {
	each(t, func(r *run) {
		const lockers = 30
		w := r.ownWorker()
		use := func() {
			l := r.lockerWith(r.settings().with("hook", 1))
			l.cycle(r.name)
			l.close()
		}
		use()
		baseSockets, baseThreads := w.usage()
		for range lockers {
			use()
		}
		r.eventually("the threads and sockets end", func() bool {
			sockets, threads := w.usage()
			// A runtime starts some threads of its own, as for its compiler.
			return sockets <= baseSockets && threads < baseThreads+lockers/2
		})
	})
}

const (
	// The nodes share a small part of a core, so that one worker can offer twice their capacity.
	minClusterCores, maxClusterCores = 0.1, 0.4
	// fleetSize is the number of Lockers. Each has its own connections and timeouts.
	fleetSize = 4
)

// fleet takes and releases locks with unique names.
type fleet struct {
	r       *run
	lockers []locker
}

func (f fleet) start(wait time.Duration) *hold {
	n := int(counter.Add(1))
	options := fields{"wait_ms": wait, "work_ms": 0, "may_shed": 1}
	return f.lockers[n%len(f.lockers)].start(f.r.numbered(n), options)
}

// capacity returns the cycles per second of callers that never pause. They fill every pipeline,
// because the nodes manage more with larger batches.
func (f fleet) capacity() float64 {
	const duration = 10 * time.Second
	var running []*hold
	for range 128 * fleetSize {
		running = append(running, f.start(timeout))
	}
	start, cycles := time.Now(), 0
	for ; len(running) > 0; cycles++ {
		running[0].expect("a cycle", running[0].await("left"), ok)
		if running = running[1:]; time.Since(start) < duration {
			running = append(running, f.start(timeout))
		}
	}
	return float64(cycles) / time.Since(start).Seconds()
}

// throttledCapacity returns the capacity under the smallest quota with which the cluster keeps its
// leader, which depends on the processor. With less, the kernel stops nodes for longer than their
// election timeout even before the peak, and no client can keep a lock.
func (f fleet) throttledCapacity(throttle func(cores float64)) float64 {
	term := func() uint64 {
		term, err := f.r.cluster.Term(f.r.Context())
		f.r.must(err)
		return term
	}
	for cores := minClusterCores; cores <= maxClusterCores; cores *= 2 {
		throttle(cores)
		before := term()
		if capacity := f.capacity(); term() == before {
			f.r.Logf("the nodes have %.1f cores", cores)
			return capacity
		}
	}
	f.r.Fatalf("the cluster cannot keep a leader with %.1f cores", maxClusterCores)
	return 0
}

// arrival is a cycle that began on schedule, whatever became of earlier ones.
type arrival struct {
	*hold
	at time.Time
}

func (f fleet) offer(perSecond float64, duration time.Duration) (arrivals []arrival) {
	start := time.Now()
	for i := range int(perSecond * duration.Seconds()) {
		due := start.Add(time.Duration(float64(i) / perSecond * float64(time.Second)))
		time.Sleep(time.Until(due))
		arrivals = append(arrivals, arrival{f.start(time.Second), due})
	}
	return arrivals
}

// prompt returns the share of the cycles that succeeded within three seconds.
func (f fleet) prompt(arrivals []arrival) float64 {
	count := 0
	for _, a := range arrivals {
		switch e := a.await("left"); e.kind() {
		case ok:
			if e.at().Sub(a.at) < 3*time.Second {
				count++
			}
		case unavailable:
		default:
			f.r.Fatalf("a cycle gave %v", e)
		}
	}
	return float64(count) / float64(len(arrivals))
}

func TestRecoveryFromOverload(t *testing.T) {
	onlyInFull(t)
	alone(t, func(r *run) {
		var limits []string
		r.Cleanup(func() { // runs after the processes have ended
			for _, limit := range limits {
				r.must(os.Remove(limit))
			}
		})
		limit := func(pid int, cores float64) (group string) {
			group, err := cpulimit.Set(pid, cores)
			r.must(err)
			limits = append(limits, group)
			return group
		}
		r.cluster = r.newCluster(3, nil)
		r.must(r.cluster.Start(r.Context()))
		// The workers get only a high weight, so that the nodes are the bottleneck on a busy machine.
		limit(r.ownWorker().PID(), cpulimit.NoQuota)
		bystander := r.locker()
		limit(r.ownWorker().PID(), cpulimit.NoQuota)
		f := fleet{r: r}
		for range fleetSize {
			f.lockers = append(f.lockers, r.locker())
		}
		capacity := f.throttledCapacity(func(cores float64) {
			procs := filepath.Join(limit(r.cluster.Nodes[0].PID(), cores), "cgroup.procs")
			for _, n := range r.cluster.Nodes[1:] {
				r.must(os.WriteFile(procs, fmt.Append(nil, n.PID()), 0))
			}
		})
		var holds []*hold
		for _, l := range append([]locker{bystander}, f.lockers...) {
			for range 5 {
				holds = append(holds, l.lock(r.numbered(int(counter.Add(1))), fields{"ttl_ms": 15_000}))
			}
		}
		peak := f.offer(2*capacity, 20*time.Second)
		recovering := f.offer(capacity/4, 10*time.Second)
		after := f.offer(capacity/4, 5*time.Second)
		during, first, then := f.prompt(peak), f.prompt(recovering), f.prompt(after)
		r.Logf("capacity %.0f cycles/s; prompt cycles: %.0f%% in the peak, %.0f%% in the next 10 s, "+
			"then %.0f%%", capacity, 100*during, 100*first, 100*then)
		if during > 0.9 {
			r.Error("the peak did not overload the nodes")
		}
		if then < 0.99 {
			r.Error("the clients have not recovered 10 s after the peak")
		}
		for _, h := range holds {
			h.leave(ok)
		}
	})
}

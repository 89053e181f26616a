//go:build integration && linux

package conformance

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/coordd/coordd/ring"
	"github.com/coordd/coordd/transport/resp/wire"
)

// The further outcomes and commands of pools.
const (
	notOwner = "not_owner"
	parked   = "parked"

	poolJoin  = "POOL.JOIN"
	poolSync  = "POOL.SYNC"
	poolWatch = "POOL.WATCH"
	poolTable = "POOL.TABLE"
)

const (
	// workerID and workerAddress are those of the package's worker.
	workerID      = "package"
	workerAddress = "10.0.0.1:80"
	// rivalID and rivalAddress are those of a worker that the case controls.
	rivalID      = "rival"
	rivalAddress = "10.0.0.2:80"
)

// eachAsPoolUser is like each for a case that uses a pool.
func eachAsPoolUser(t *testing.T, body func(*run), only ...string) {
	each(t, func(r *run) {
		r.user = poolUser
		body(r)
	}, only...)
}

// pool is the pool with the run's name, as one Locker sees it.
type pool struct {
	locker
	partitions int
}

// createPool creates the run's pool without a debounce, so that its partitions move at once.
func (r *run) createPool(partitions int, options ...string) {
	r.Helper()
	create := []string{"POOL.CREATE", r.name, "PARTITIONS", strconv.Itoa(partitions), "DEBOUNCE", "0"}
	r.must(r.do(append(create, options...)...).Err())
}

// tappedPool creates the run's pool, and a Locker whose only endpoint is a new tap.
func (r *run) tappedPool(partitions int, options ...string) (pool, *tap) {
	r.Helper()
	r.createPool(partitions, options...)
	l, tap := r.tapped()
	return pool{l, partitions}, tap
}

func (p pool) op(op string, options ...fields) object {
	p.r.Helper()
	base := fields{"pool": p.r.name, "partitions": p.partitions}
	return p.call(op, append([]fields{base}, options...)...)
}

// key returns a key of the partition.
func (p pool) key(partition int) string {
	for i := 0; ; i++ {
		if key := fmt.Sprint("key-", i); ring.Partition(key, p.partitions) == partition {
			return key
		}
	}
}

// member is a call of run.
type member struct{ object }

func (p pool) run(options ...fields) member {
	p.r.Helper()
	base := fields{"worker": workerID, "address": workerAddress, "ttl_ms": 30 * time.Second}
	return member{p.op("pool_run", append([]fields{base}, options...)...)}
}

// started returns the next call of the function.
func (m member) started() event {
	m.r.Helper()
	e, started := m.awaitEither("started", "left")
	if !started {
		m.r.Fatalf("run has ended: %v", e)
	}
	return e
}

// stops expects a function to be told of a move or a loss, and returns its last event.
func (m member) stops(started event, isLost bool) event {
	m.r.Helper()
	moving := m.await("moving")
	if (moving.number("lost") == 1) != isLost {
		m.r.Fatalf("the function was told to stop with lost=%s", moving.Get("lost"))
	}
	stopped := m.await("stopped")
	for _, key := range []string{"partition", "token"} {
		if stopped.Get(key) != started.Get(key) {
			m.r.Fatalf("the function with the %s %s stopped, want %s",
				key, stopped.Get(key), started.Get(key))
		}
	}
	return stopped
}

// undisturbed expects that no function was told to stop, and that run has not returned.
func (m member) undisturbed() {
	m.r.Helper()
	for _, name := range []string{"moving", "left"} {
		if m.has(name) {
			m.r.Fatalf("the worker reported %q: %v", name, m.await(name).Values)
		}
	}
}

func (m member) ends(want string) event {
	m.r.Helper()
	return m.expect("run", m.await("left"), want)
}

// serve begins a block for a key of the partition.
func (p pool) serve(partition int, options ...fields) *hold {
	p.r.Helper()
	return &hold{object: p.op("pool_serve", append(options, fields{"key": p.key(partition)})...)}
}

// awaitServe repeats serve until it has the outcome. For ok, it returns the open block.
func (p pool) awaitServe(partition int, want string) (h *hold) {
	p.r.Helper()
	p.r.eventually("serve gives "+want, func() bool {
		h = p.serve(partition)
		e, entered := h.awaitEither("entered", "left")
		h.token = e.number("token")
		if entered && want != ok {
			h.send("leave")
			h.await("left")
		}
		return entered && want == ok || !entered && e.kind() == want
	})
	return h
}

func (p pool) owner(partition int, options ...fields) event {
	p.r.Helper()
	return p.op("pool_owner", append(options, fields{"key": p.key(partition)})...).await("route")
}

// awaitRoute waits until owner names the worker.
func (p pool) awaitRoute(partition int, worker string) (route event) {
	p.r.Helper()
	p.r.eventually(fmt.Sprintf("the route of partition %d names %q", partition, worker), func() bool {
		route = p.owner(partition)
		return route.kind() == ok && route.Get("worker") == worker
	})
	return route
}

// ownerOf returns what the cluster says about a partition.
func (p pool) ownerOf(partition int) wire.Value {
	p.r.Helper()
	reply := p.r.do("POOL.OWNER", p.r.name, p.key(partition))
	p.r.must(reply.Err())
	return reply
}

func (p pool) awaitOwner(partition int, worker string) {
	p.r.Helper()
	p.r.eventually(fmt.Sprintf("%s owns partition %d", worker, partition), func() bool {
		return text(p.ownerOf(partition), "owner") == worker
	})
}

func (r *run) pin(partition int, worker string) {
	r.Helper()
	r.must(r.do("POOL.PIN", r.name, strconv.Itoa(partition), worker).Err())
}

// killWorker ends the session that has last joined through the tap, and frees its partitions.
func (t *tap) killWorker() {
	t.r.Helper()
	joins := t.seen(poolJoin)
	session := joins[len(joins)-1].option("SESSION")
	t.r.must(t.r.do("SESSION.KILL", session, "REASON", "test", "NOW").Err())
}

// awaitReport waits for a further POOL.SYNC with a report that has, or lacks, a word.
func (t *tap) awaitReport(since time.Time, word string, has bool) (report call) {
	t.r.Helper()
	t.r.eventually(fmt.Sprintf("a report for which %s is %v", word, has), func() bool {
		for _, report = range t.seen(poolSync) {
			if report.at.After(since) && report.option("REPORT") != "" &&
				slices.Contains(report.words, word) == has {
				return true
			}
		}
		return false
	})
	return report
}

// rivalWorker is a member of the run's pool that uses no package. It releases only when it is told.
type rivalWorker struct {
	rival
	worker string
}

func (r *run) rivalWorker(id, address string) rivalWorker {
	r.Helper()
	v := rivalWorker{r.rival(), id}
	r.must(v.do(poolJoin, "ADDRESS", address).Err())
	return v
}

func (v rivalWorker) do(command string, words ...string) wire.Value {
	v.r.Helper()
	head := []string{command, v.r.name, v.worker, "SESSION", v.id, v.secret}
	return v.r.do(append(head, words...)...)
}

// handOver releases the partitions that are draining, and returns how many it still owns.
func (v rivalWorker) handOver() (kept int) {
	v.r.Helper()
	assignment := v.do("POOL.ASSIGNMENT")
	v.r.must(assignment.Err())
	owned, _ := assignment.Lookup("owned")
	draining, _ := assignment.Lookup("draining")
	tokens := map[int64]int64{}
	for pair := range slices.Chunk(owned.Elements, 2) {
		partition, _ := pair[0].Int()
		tokens[partition], _ = pair[1].Int()
	}
	var pairs []string
	for _, element := range draining.Elements {
		partition, _ := element.Int()
		pairs = append(pairs, fmt.Sprint(partition), fmt.Sprint(tokens[partition]))
	}
	if len(pairs) > 0 {
		v.r.must(v.do("POOL.ACK", pairs...).Err())
	}
	return len(tokens) - len(draining.Elements)
}

// move gives a partition to a worker, and lets the rivals release it.
func (p pool) move(partition int, worker string, rivals ...rivalWorker) {
	p.r.Helper()
	p.r.pin(partition, worker)
	p.r.eventually(fmt.Sprintf("partition %d moves to %s", partition, worker), func() bool {
		for _, v := range rivals {
			v.handOver()
		}
		return text(p.ownerOf(partition), "owner") == worker
	})
}

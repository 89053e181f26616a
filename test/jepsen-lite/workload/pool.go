package workload

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/test/jepsen-lite/history"
	"github.com/coordd/coordd/test/jepsen-lite/store"
)

// The operations of a worker pool in a history. Key is a partition, Holder a worker's id.
const (
	OpJoin     = "join"
	OpPart     = "part"     // ends a membership; Value says how: leave, close, restart or abort
	OpWrite    = "write"    // to what a partition protects, under its token. Sent is an instant at which the worker owned it, by its own session, 0 if its clock was outside of what is promised; fail: the token was refused
	OpAssigned = "assigned" // a note: the worker is told that it owns a partition
	OpRevoked  = "revoked"  // a note: it stops. Until is the last instant at which it was sure that it owned it, by its own session; 0 if it never looked
	OpRouted   = "routed"   // a note: a router, Holder, says that ID owns the partition with Token, by version Number of its table
	OpEnded    = "ended"    // a note: a worker ended although nobody had asked it to
	OpServed   = "served"   // a note: the worker ID served a router's request under Token

	// OpHarmed is a note: a command worker is ended, and Value says how.
	OpHarmed = "harmed"
)

const (
	// PoolName is the pool of a run.
	PoolName = "pool/0"
	// DefaultPartitions is how many partitions it has unless a plan says otherwise.
	DefaultPartitions = 64

	// staticWorker is an id under which only one process at a time can be a worker: the next one gets what it had.
	staticWorker = "pool/static"

	poolDebounce = 200 * time.Millisecond
	// membershipSpan is how long a worker stays in a pool of up to movedAtOnce partitions. In a larger
	// one it stays longer, since each change moves more.
	membershipSpan = 3 * time.Second
	movedAtOnce    = 128
	routerSpan     = 3 * time.Second
)

// PoolPlan is how the workload pool works.
type PoolPlan struct {
	// Partitions is how many the pool has; 0 is DefaultPartitions.
	Partitions int `json:"partitions,omitempty"`
	// EarlyEnd is the time without a renewal after which the sessions of workers agree to end, if the
	// nodes' gossip misses them too. 0: they do not, and take no part in the gossip.
	EarlyEnd time.Duration `json:"early_end_ns,omitempty"`
	// Warmup turns warm hand-overs on, and BalanceLoad balancing by load.
	Warmup      bool `json:"warmup,omitempty"`
	BalanceLoad bool `json:"balance_load,omitempty"`
	// Commands adds a worker under "coordd pool work" to each client process.
	Commands bool `json:"commands,omitempty"`
	// BadWorkers adds an unhealthy and a crashing worker, a parked partition, late copies of
	// POOL.SYNC, and trials of the rules for the wait.
	BadWorkers bool `json:"bad_workers,omitempty"`
}

// Count is how many partitions the pool has.
func (p PoolPlan) Count() int { return cmp.Or(p.Partitions, DefaultPartitions) }

// PoolKey is how a history, and the store, call a partition.
func PoolKey(partition int) string { return "pool/" + strconv.Itoa(partition) }

// PoolPartition is the partition that a key stands for; ok is false for another key.
func PoolPartition(key string) (partition int, ok bool) {
	number, found := strings.CutPrefix(key, "pool/")
	partition, err := strconv.Atoi(number)
	return partition, found && err == nil
}

// poolActor looks owners up, or is a worker: one under an id of its process, and one under an id that all processes want.
func poolActor(ctx context.Context, a *Actor) {
	switch a.number {
	case 0:
		var commands sync.WaitGroup
		defer commands.Wait()
		if a.Pool.Commands {
			const number = -1 // no other actor has it
			runner := NewActor(a.Surroundings, a.workload, number)
			commands.Go(func() { runner.runCommands(ctx, commandWorkerPrefix+a.Process) })
		}
		if a.Pool.BadWorkers {
			parker := NewActor(a.Surroundings, a.workload, -2)
			worker := NewActor(a.Surroundings, a.workload, -3)
			crasher := NewActor(a.Surroundings, a.workload, -4)
			commands.Go(func() { crasher.crashRepeatedly(ctx) })
			trials := NewActor(a.Surroundings, a.workload, -5)
			commands.Go(func() { trials.runTrials(ctx) })
			commands.Go(func() { parker.parkInCycles(ctx) })
			commands.Go(func() { worker.workAs(ctx, unhealthyWorker, 0) })
		}
		a.lookUpOwners(ctx)
	case 1:
		a.workAs(ctx, fmt.Sprintf("pool/%s", a.Process), 0)
	default:
		a.workAs(ctx, staticWorker, a.TTL)
	}
}

// lookUpOwners asks one router after the other.
func (a *Actor) lookUpOwners(ctx context.Context) {
	for ctx.Err() == nil {
		limit, cancel := context.WithTimeout(ctx, a.timeout())
		router, err := a.Cluster.Pool(PoolName).Router(limit)
		cancel()
		if err != nil {
			a.rest(ctx, 100*time.Millisecond)
			continue
		}
		a.follow(ctx, router)
		router.Close()
	}
}

func (a *Actor) follow(ctx context.Context, router *client.Router) {
	stream, end := a.unique(), history.Now()+int64(routerSpan)
	web := routedClient(router)
	defer web.CloseIdleConnections()
	for ctx.Err() == nil && router.Err() == nil && history.Now() < end {
		partition := a.Random.IntN(a.Pool.Count())
		route := router.At(partition)
		a.Record.Note(history.Event{Op: OpRouted, Key: PoolKey(partition), Holder: stream, ID: route.Owner.ID, Token: int64(route.Token), Number: route.Version})
		a.noteParked(ctx, router)
		a.sendRequest(ctx, web)
		a.rest(ctx, 60*time.Millisecond)
	}
}

// workAs is one membership after the other under an id.
func (a *Actor) workAs(ctx context.Context, id string, grace time.Duration) {
	var late sync.WaitGroup
	defer late.Wait()
	told := history.NewRecorder(a.Writer, a.Record.Name()+"/told", a.workload)
	requests := history.NewRecorder(a.Writer, a.Record.Name()+"/requests", a.workload)
	lastTurn := make([]int64, a.Pool.Count())
	for ctx.Err() == nil {
		m := &membership{
			actor: a, ctx: ctx, id: id, told: told, late: &late, owned: map[int]*ownership{},
			requests: requests, joined: make(chan struct{}), lastTurn: lastTurn,
		}
		if !m.join(ctx, grace) {
			a.rest(ctx, 100*time.Millisecond)
			continue
		}
		how := []string{"leave", "close", "restart"}[a.Random.IntN(3)]
		switch id {
		case unhealthyWorker:
			m.failAndRecover(ctx)
		case crashingWorker:
			if !m.outlastWait(ctx) {
				how = "abort"
			}
		default:
			m.workFor(ctx, a.span(membershipSpan*time.Duration(max(1, a.Pool.Count()/movedAtOnce))))
		}
		if calm := a.calmLeft(); calm > 0 && how != "abort" && m.worker.Err() == nil {
			m.workFor(ctx, calm)
		}
		m.part(ctx, how)
		m.stopServing()
		if how == "abort" {
			a.rest(ctx, a.Pool.pauseAfterCrash())
		}
		a.rest(ctx, 200*time.Millisecond)
	}
}

// membership is a worker from its join to its end. It is the worker's handler.
type membership struct {
	actor  *Actor
	ctx    context.Context // of the actor
	id     string
	worker *client.Worker
	keys   []string // one in each partition
	late   *sync.WaitGroup

	joined  chan struct{} // closed when worker is set
	failing atomic.Bool   // the health check fails
	status  string        // the last one that noteStatus has recorded

	serving  sync.Mutex // one request after the other
	requests *history.Recorder
	server   *http.Server
	answered int // requests

	mu    sync.Mutex
	told  *history.Recorder // partitions are assigned and revoked side by side
	owned map[int]*ownership
	// lastTurn has the time of each partition's last turn, also in earlier memberships of the actor.
	lastTurn []int64
}

// ownership is one partition under one token. Revoking waits for all calls of Do.
type ownership struct {
	mu    sync.Mutex // one call of Do after the other
	token int64
	value string // what the store has, unless another has written
	known bool
	sure  int64 // when the worker last was sure that it owns it, by a clock that is as promised
}

// join makes the pool, if nobody has, and joins. An id that lives elsewhere is waited for.
func (m *membership) join(ctx context.Context, grace time.Duration) bool {
	a := m.actor
	// The wait ends with the actor, because an ID may be in use for long.
	limit, cancel := context.WithTimeout(ctx, a.timeout())
	defer cancel()
	pool := a.Cluster.Pool(PoolName)
	if _, err := pool.Create(limit, a.Pool.settings()); err != nil {
		return false
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return false
	}
	config := client.WorkerConfig{
		ID: m.id, Address: listener.Addr().String(), Grace: grace,
		Session: client.SessionOptions{TTL: a.TTL}, ManualLoad: true, Healthy: m.healthy,
	}
	if a.Gossip != nil && m.id == "pool/"+a.Process { // gossip tells of one worker for each process
		config.Gossip, config.Session.EarlyEnd = a.Gossip, a.Pool.EarlyEnd
	}
	op := a.Record.Invoke(history.Event{Op: OpJoin, Key: PoolName, Holder: m.id})
	m.worker, err = pool.Join(limit, config, m)
	a.Record.End(op, outcome(err), err)
	if err != nil {
		_ = listener.Close()
		return false
	}
	close(m.joined)
	m.keys = keysOf(a.Pool.Count(), m.worker.Partition)
	m.serve(listener)
	if a.Pool.BalanceLoad {
		go m.addLoad()
	}
	return true
}

// keysOf finds a key for each partition.
func keysOf(partitions int, place func(string) int) []string {
	keys := make([]string, partitions)
	for i, missing := 0, partitions; missing > 0; i++ {
		key := "key-" + strconv.Itoa(i)
		if p := place(key); keys[p] == "" {
			keys[p] = key
			missing--
		}
	}
	return keys
}

// workFor writes to the partitions that the worker owns, one after the other, for a while.
func (m *membership) workFor(ctx context.Context, span time.Duration) {
	inARow := max(1, m.actor.Pool.Count()/DefaultPartitions) // so that each gets its turn
	over := time.NewTimer(span)
	defer over.Stop()
	for turn := 0; ; turn++ {
		select {
		case <-over.C:
			return
		case <-ctx.Done():
			return
		case <-m.worker.Done():
			m.tell(history.Event{Op: OpEnded, Key: PoolName, Error: fmt.Sprint(m.worker.Err())})
			return
		default:
		}
		partition, found := m.nextPartition()
		switch {
		case !found || !m.change(ctx, partition):
			m.actor.rest(ctx, 5*time.Millisecond) // it may own nothing
		case turn%inARow == 0:
			m.lookAtAll()
			m.actor.rest(ctx, 40*time.Millisecond)
		}
	}
}

// nextPartition returns the owned partition whose last turn was longest ago. A slow machine manages
// few writes, and a partition that gets none after the last fault is reported as an orphan.
func (m *membership) nextPartition() (next int, found bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for partition := range m.owned {
		if !found || m.lastTurn[partition] < m.lastTurn[next] {
			next, found = partition, true
		}
	}
	if found {
		m.lastTurn[next] = history.Now()
	}
	return next, found
}

// lookAtAll notes of which partitions the worker is sure.
func (m *membership) lookAtAll() {
	for partition := range m.actor.Pool.Count() {
		m.do(partition, func(*ownership, int64) {})
	}
}

// do works for a partition, if the worker owns it. At the instant that work is given the worker owned it: the instant is taken before its session is asked whether it lives. It is 0 while the
// worker's clock is outside of what is promised: it may then be sure for too long, and tokens must be enough.
func (m *membership) do(partition int, work func(held *ownership, sure int64)) (owned bool) {
	held := m.ownership(partition)
	if held == nil {
		return false
	}
	sure := m.instant()
	_ = m.worker.Do(context.Background(), m.keys[partition], func(_ context.Context, token uint64) error { // or it was revoked meanwhile
		owned = held.use(token, sure, work)
		return nil
	})
	return owned
}

func (m *membership) ownership(partition int) *ownership {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.owned[partition]
}

// instant is now, or 0 while the worker's clock is outside of what is promised.
func (m *membership) instant() int64 {
	now := history.Now()
	if _, doubtful := m.actor.Clock.Until(now, 0); doubtful {
		return 0
	}
	return now
}

// use works under the token, if it is that of the ownership.
func (o *ownership) use(token uint64, sure int64, work func(*ownership, int64)) bool {
	if int64(token) != o.token {
		return false
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.sure = max(o.sure, sure)
	work(o, sure)
	return true
}

// change thinks and writes, if the worker owns the partition. It is careless on purpose, as fencedActor is: whether the partition is still its own is not looked at again before the write.
func (m *membership) change(ctx context.Context, partition int) (owned bool) {
	return m.do(partition, func(held *ownership, sure int64) {
		if held.known || m.read(partition, held) {
			m.actor.rest(ctx, 10*time.Millisecond)
			m.record(m.actor.Record, partition, held, sure, m.actor.unique())
		}
	})
}

// record writes a value, and notes what came of it.
func (m *membership) record(
	in *history.Recorder, partition int, held *ownership, sure int64, value string,
) (accepted bool) {
	op := in.Invoke(history.Event{
		Op: OpWrite, Key: PoolKey(partition), Holder: m.id, Token: held.token, Value: value, Sent: sure,
	})
	accepted, err := m.write(partition, held, value)
	if how := outcome(err); err == nil && !accepted {
		in.End(op, history.Fail, nil)
	} else {
		in.End(op, how, err)
	}
	return accepted
}

// read shuts every earlier owner out of the store, and tells what the next write rests on.
func (m *membership) read(partition int, held *ownership) bool {
	limit, cancel := m.actor.limited()
	defer cancel()
	answer, err := m.actor.Store.Do(limit, store.Request{Process: m.id, Key: PoolKey(partition), Token: held.token})
	held.value, held.known = answer.Value, err == nil && answer.Accepted
	return held.known
}

func (m *membership) write(partition int, held *ownership, value string) (accepted bool, err error) {
	limit, cancel := context.WithTimeout(context.Background(), time.Minute) // the process may be stopped in between
	defer cancel()
	answer, err := m.actor.Store.Do(limit, store.Request{Process: m.id, Key: PoolKey(partition), Token: held.token, Write: true, Base: held.value, Value: value})
	held.value, held.known = value, err == nil && answer.Accepted
	return answer.Accepted, err
}

// OnAssigned implements client.PoolHandler.
func (m *membership) OnAssigned(_ context.Context, partition int, token uint64) {
	held := &ownership{token: int64(token)}
	m.tell(history.Event{At: history.Now(), Op: OpAssigned, Key: PoolKey(partition), Token: held.token})
	m.read(partition, held)
	m.mu.Lock()
	m.owned[partition] = held
	m.mu.Unlock()
}

// OnRevoked implements client.PoolHandler. Of some partitions a write is on its way for long: whoever owns them by then must not be disturbed.
func (m *membership) OnRevoked(_ context.Context, partition int, _ uint64) {
	m.mu.Lock()
	held := m.owned[partition]
	delete(m.owned, partition)
	m.mu.Unlock()
	m.tell(history.Event{Op: OpRevoked, Key: PoolKey(partition), Token: held.token, Until: held.sure})
	if partition%lateEach == 0 && held.known {
		m.late.Go(func() { m.writeLate(partition, held) })
	}
}

// lateEach is of how many partitions one gets late writes.
const lateEach = 4

func (m *membership) writeLate(partition int, held *ownership) {
	timer := time.NewTimer(m.actor.TTL * time.Duration(partition) /
		time.Duration(m.actor.Pool.Count()))
	defer timer.Stop()
	select {
	case <-timer.C:
		_, _ = m.write(partition, held, fmt.Sprintf("%s/late/%d/%d", m.id, partition, held.token)) // the store writes down what it did
		if m.actor.Pool.BadWorkers && rand.N(m.actor.Pool.Count()) < DefaultPartitions {
			m.syncLate(partition, held.token)
		}
	case <-m.ctx.Done():
	}
}

func (m *membership) tell(note history.Event) {
	note.Holder = m.id
	m.mu.Lock()
	defer m.mu.Unlock()
	m.told.Note(note)
}

// part ends the membership: partition by partition, at once, or for a restart, over which the place is kept.
func (m *membership) part(ctx context.Context, how string) {
	a := m.actor
	if ctx.Err() != nil {
		how = "close"
	}
	op := a.Record.Invoke(history.Event{Op: OpPart, Key: PoolName, Holder: m.id, Value: how})
	limit, cancel := a.limited()
	defer cancel()
	var err error
	switch how {
	case "leave":
		err = m.worker.Leave(limit)
	case "restart":
		err = m.worker.Restart(limit, a.TTL)
	case "abort":
		err = m.worker.Abort(limit)
	default:
		err = m.worker.Close(limit)
	}
	a.Record.End(op, outcome(err), err)
	again, stop := a.limited()
	defer stop()
	_ = m.worker.Close(again) // without effect if it has ended
}

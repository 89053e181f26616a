package fsm

import (
	"fmt"
	"slices"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
	"github.com/coordd/coordd/internal/testkit/testsize"
)

// Times of a fleet, in milliseconds. They are the defaults of the Go worker.
const (
	fleetTick    = 250
	fleetTTL     = 10_000
	fleetRenewal = 3250
	fleetStart   = 750
	second       = 1000
	minute       = 60 * second
)

// fleet runs supervised worker processes in one pool on simulated time.
type fleet struct {
	t     *testing.T
	w     *world
	now   int64
	units []*unit
	// poison kills its owner; -1 if there is none.
	poison int
	// poisonTakes is the time from its grant to the death, and poisonSince that of its last grant.
	poisonTakes, poisonSince int64
	// capacity is the number of partitions above which a process dies after 5 s; 0 for no limit.
	capacity int

	last     []partRecord
	unserved []float64 // by tick, the share of the other partitions that no working process owns
	moves    int
	fullest  int
	delayed  map[uint32]bool // the partitions whose grant was ever delayed
}

// unit is a supervisor and its current process.
type unit struct {
	name     string
	newIDs   bool
	grace    int64
	lifetime int64 // from the join to the crash; 0 for never
	// needsWork counts the lifetime from the first partition instead.
	needsWork bool
	closes    bool // it reports a crash, and closes its session
	old       bool // it sends no PoolCondition, like a worker of release 0.14
	unhealthy bool
	leaves    bool

	member                       command.PoolMember
	starts                       int
	running, started, wasHealthy bool
	startAt, joinedAt, renewedAt int64
	workingSince, overloadedAt   int64
	reports                      uint64
}

// newFleet returns a pool of 256 partitions whose workers have been running for ten minutes.
func newFleet(t *testing.T, version uint32, workers int, template unit) *fleet {
	f := emptyFleet(t, version, 256)
	for range workers {
		f.add(template)
	}
	f.run(10 * second)
	f.idle(10 * minute)
	return f
}

func emptyFleet(t *testing.T, version, partitions uint32) *fleet {
	f := &fleet{
		t: t, w: &world{log: atVersion(t, version), pool: "p"}, poison: -1, delayed: map[uint32]bool{},
	}
	f.w.log.must(command.PoolCreate{
		Pool: "p", Partitions: partitions, Settings: command.PoolSettings{Debounce: 1000, Drain: 30_000},
	})
	f.last = f.w.parts()
	return f
}

func (f *fleet) add(template unit) *unit {
	template.name, template.startAt = fmt.Sprint("w", len(f.units)), f.now
	f.units = append(f.units, &template)
	return &template
}

// idle lets time pass in large steps, and then begins the measurements anew.
func (f *fleet) idle(duration int64) {
	for end := f.now + duration; f.now < end; {
		f.step(fleetRenewal)
	}
	f.unserved, f.moves, f.fullest = nil, 0, 0
}

func (f *fleet) run(duration int64) {
	for end := f.now + duration; f.now < end; {
		f.step(fleetTick)
	}
	if err := checkInvariants(f.w.log.m); err != nil {
		f.t.Fatal(err)
	}
}

func (f *fleet) step(duration int64) {
	l := f.w.log
	f.now, l.now = f.now+duration, l.now.Add(duration)
	ops, working := []command.Op{command.Expire{}}, map[string]bool{}
	for _, u := range f.units {
		if !u.running && !u.leaves && u.startAt <= f.now {
			f.join(u)
		}
		if u.running {
			ops = append(ops, f.act(u)...)
		}
	}
	l.do(ops...)
	for _, u := range f.units {
		w, _ := l.m.state.workers.Get(workerKey{"p", u.member.Worker})
		working[u.member.Worker] = u.running && !u.unhealthy && w.session == u.member.Session
	}
	parts, owned, unserved := f.w.parts(), map[string]int{}, 0
	for i, part := range parts {
		if i != f.poison && !working[part.owner] {
			unserved++
		}
		if part.token != f.last[i].token {
			f.moves++
			if i == f.poison {
				f.poisonSince = f.now
			}
		}
		if owned[part.owner]++; part.owner != "" {
			f.fullest = max(f.fullest, owned[part.owner])
		}
	}
	f.last, f.unserved = parts, append(f.unserved, 100*float64(unserved)/float64(len(parts)))
	if r := l.m.state.blameOf("p"); r.delayedUntil != 0 {
		f.delayed[r.delayed] = true
	}
}

func (f *fleet) join(u *unit) {
	l, id := f.w.log, u.name
	if u.newIDs {
		id = fmt.Sprint(u.name, "-", u.starts)
	}
	if w, known := l.m.state.workers.Get(workerKey{"p", id}); known && w.state != workerReserved {
		return // the ID is busy until the session of the last process expires
	}
	l.must(command.SessionOpen{TTLMilliseconds: fleetTTL})
	u.member = command.PoolMember{
		Pool: "p", Worker: id, Session: command.SessionID{Index: l.m.state.index},
	}
	l.must(command.PoolJoinStarting{Member: u.member, Weight: 1, Grace: u.grace})
	u.starts++
	u.running, u.started, u.wasHealthy, u.reports = true, false, true, 0
	u.joinedAt, u.renewedAt, u.workingSince, u.overloadedAt = f.now, f.now, 0, 0
}

// act returns what a process sends in this tick.
func (f *fleet) act(u *unit) (ops []command.Op) {
	var owned int
	var released []command.Release
	for i, part := range f.last {
		if part.owner == u.member.Worker {
			owned++
			if part.draining != 0 {
				released = append(released, command.Release{Partition: uint32(i), Token: part.token})
			}
		}
	}
	if f.dies(u, owned) {
		return f.crash(u)
	}
	if f.now-u.renewedAt >= fleetRenewal {
		u.renewedAt, ops = f.now, append(ops, command.SessionKeepAlive{Session: u.member.Session})
	}
	if u.wasHealthy == u.unhealthy {
		u.wasHealthy, ops = !u.unhealthy, append(ops, f.condition(u, false)...)
	}
	if !u.started && !u.unhealthy && f.now-u.joinedAt >= fleetStart {
		u.started, ops = true, append(ops, command.PoolStarted{Member: u.member})
	}
	if u.leaves && !f.w.log.m.state.workers.Has(workerKey{"p", u.member.Worker}) {
		u.running = false
		return []command.Op{command.SessionClose{Session: u.member.Session}}
	}
	if u.leaves {
		ops = append(ops, command.PoolLeave{Member: u.member})
	}
	if len(released) > 0 {
		ops = append(ops, command.PoolAcknowledge{Member: u.member, Releases: released})
	}
	return ops
}

func (f *fleet) dies(u *unit, owned int) bool {
	if u.workingSince == 0 && (owned > 0 || !u.needsWork) {
		u.workingSince = f.now
	}
	if f.capacity == 0 || owned <= f.capacity {
		u.overloadedAt = f.now
	}
	return u.lifetime > 0 && u.workingSince > 0 && f.now-u.workingSince >= u.lifetime ||
		f.poison >= 0 && f.last[f.poison].owner == u.member.Worker && u.joinedAt < f.now &&
			f.now-f.poisonSince >= f.poisonTakes ||
		u.overloadedAt > 0 && f.now-u.overloadedAt >= 5*second
}

// crash ends a process, which its supervisor restarts, and returns what it still sends.
func (f *fleet) crash(u *unit) []command.Op {
	u.running, u.startAt = false, f.now+fleetTick
	if !u.closes {
		return nil
	}
	return append(f.condition(u, true), command.SessionClose{Session: u.member.Session})
}

func (f *fleet) condition(u *unit, crashed bool) []command.Op {
	if u.old || !f.w.log.m.state.atLeast(versions.Jobs) {
		return nil
	}
	u.reports++
	op := command.PoolCondition{Member: u.member, Number: u.reports, Crashed: crashed}
	if u.unhealthy {
		op.Unhealthy = "no database"
	}
	return []command.Op{op}
}

// percent returns the average share of unserved partitions between two times of the measurement.
func (f *fleet) percent(from, to int64) (average float64) {
	ticks := f.unserved[from/fleetTick : to/fleetTick]
	for _, share := range ticks {
		average += share / float64(len(ticks))
	}
	return average
}

func (f *fleet) owned(u *unit) (count int) {
	for _, part := range f.last {
		if part.owner == u.member.Worker {
			count++
		}
	}
	return count
}

// until runs the fleet until a condition holds, and returns how long that took, or the limit.
func (f *fleet) until(limit int64, holds func() bool) int64 {
	began := f.now
	for !holds() && f.now-began < limit {
		f.step(fleetTick)
	}
	return f.now - began
}

func (f *fleet) allOwn(units ...*unit) func() bool {
	return func() bool {
		return !slices.ContainsFunc(units, func(u *unit) bool { return !u.running || f.owned(u) == 0 })
	}
}

// info returns a number from POOL.INFO.
func (f *fleet) info(field string) int64 {
	value, _ := f.w.log.must(command.PoolInfo{Pool: "p"})[0].Lookup(field)
	return value.Integer
}

// list returns a list from POOL.INFO.
func (f *fleet) list(field string) []command.Reply {
	value, _ := f.w.log.must(command.PoolInfo{Pool: "p"})[0].Lookup(field)
	return value.Elements
}

// failures returns the count of failures in a row that is stored for an ID.
func (f *fleet) failures(id string) int { return int(f.w.log.m.state.streakOf("p", id).failures) }

// besideVersion15 plays a scenario with the rules of release 0.14 and with the newest ones.
func besideVersion15[T any](t *testing.T, name string, play func(version uint32) T) (old, got T) {
	t.Helper()
	old, got = play(versions.LateCommands), play(NewestVersion)
	t.Logf("%s: %+.4v at version 15, and %+.4v now", name, old, got)
	return old, got
}

// moreIfFull returns the cases of a test, with the further ones only in a full run.
func moreIfFull[T any](cases []T, further ...T) []T {
	if testsize.Full() {
		return append(cases, further...)
	}
	return cases
}

package fsm_test

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
)

// A service is a pool whose workers have a limited capacity, on simulated time. Unlike a fleet, it
// has random IDs and phases, and uses only the commands of a worker. Times are in seconds.

const (
	serviceStep       = 0.5
	servicePartitions = 120
)

type service struct {
	machine *fsm.Machine
	random  *rand.Rand
	index   uint64
	now     float64
	timers  map[float64][]func()

	workers []*process
	watched []*process // their waits for a first partition are measured
	// A worker serves at most the fraction capacity of the pool. It dies after lethal seconds above
	// that, unless lethal is 0.
	capacity, lethal float64
	isUnhealthy      func(*process) bool

	from float64 // when the measurement begins
	serviceCosts
}

// serviceCosts is what a situation costs.
type serviceCosts struct {
	lost   float64 // seconds of the whole pool's work
	moves  float64
	deaths float64 // by overload
	wait   float64 // mean time until a watched worker has a partition
}

type process struct {
	command.PoolMember
	grace                           int64
	born, renewed, overloaded       float64
	firstPartition                  float64 // since born; 0 until it has one
	alive, joined, started, leaving bool
	owned                           map[int64]int64
	unhealthy                       bool
	reports                         uint64
}

func newService(seed uint64) *service {
	s := &service{
		machine: fsm.New(), random: rand.New(rand.NewPCG(seed, 1)), timers: map[float64][]func(){},
		from: 1e9, capacity: 1,
	}
	s.apply(command.RaiseVersion{Version: fsm.NewestVersion})
	s.apply(command.PoolCreate{
		Pool: "p", Partitions: servicePartitions,
		Settings: command.PoolSettings{Debounce: 1000, Drain: 30_000},
	})
	return s
}

func (s *service) apply(op command.Op) command.Reply {
	s.index++
	entry := command.Entry{
		Term: 1, Now: command.Instant(1000 + s.now*1000), Commands: []command.Command{{Op: op}},
	}
	return s.machine.Apply(s.index, 1, command.AppendEntry(nil, entry)).Replies[0]
}

func (s *service) after(seconds float64, run func()) {
	at := s.now + max(serviceStep, float64(int(seconds/serviceStep))*serviceStep)
	s.timers[at] = append(s.timers[at], run)
}

// about varies a time by up to a tenth.
func (s *service) about(seconds float64) float64 { return seconds * (0.9 + 0.2*s.random.Float64()) }

func (s *service) start(id string, grace int64) *process {
	p := &process{born: s.now, alive: true, grace: grace, renewed: s.now - 3*s.random.Float64()}
	p.Pool, p.Worker, p.Session = "p", id, command.SessionID{Index: s.index + 1}
	s.apply(command.SessionOpen{TTLMilliseconds: 10_000})
	s.workers = append(s.workers, p)
	return p
}

func (s *service) add(count int) (added []*process) {
	for range count {
		added = append(added, s.start(fmt.Sprint("w", s.random.Int32()), 0))
	}
	return added
}

// begin adds workers, lets them run for about a time, and then begins the measurement.
func (s *service) begin(count int, seconds float64) []*process {
	added := s.add(count)
	s.pass(s.about(seconds))
	s.from = s.now
	return added
}

func (s *service) watch(p *process) { s.watched = append(s.watched, p) }

func (p *process) kill() { p.alive, p.owned = false, nil }

// restart kills a process, and passes the next one with its ID to started.
func (s *service) restart(p *process, pause float64, started func(*process)) {
	p.kill()
	s.after(pause, func() { started(s.start(p.Worker, p.grace)) })
}

// loop restarts a process after each lifetime, until an instant.
func (s *service) loop(p *process, lifetime, until float64) {
	s.after(s.about(lifetime), func() {
		s.restart(p, 10, func(next *process) {
			if s.now < until {
				s.loop(next, lifetime, until)
			}
		})
	})
}

func (s *service) pass(seconds float64) {
	for until := s.now + seconds; s.now < until; {
		s.now += serviceStep
		s.apply(command.Expire{})
		for _, run := range s.timers[s.now] {
			run()
		}
		s.workers = slices.DeleteFunc(s.workers, func(p *process) bool { return !p.alive })
		var served float64
		for _, p := range s.workers {
			s.drive(p)
			share := float64(len(p.owned)) / servicePartitions
			served += min(share, s.capacity)
			if p.overloaded += serviceStep; share <= s.capacity {
				p.overloaded = 0
			}
			if s.lethal > 0 && p.overloaded > s.about(s.lethal) {
				s.deaths++
				s.restart(p, 3, func(*process) {})
			}
		}
		if s.now > s.from {
			s.lost += serviceStep * max(0, 1-served)
		}
	}
}

// drive sends what a process has to send in this step.
func (s *service) drive(p *process) {
	if s.now-p.renewed > 3.3 {
		p.renewed = s.now
		s.apply(command.SessionRenew{By: command.Credentials{Session: p.Session}})
	}
	if !p.joined {
		join := command.PoolJoinStarting{Member: p.PoolMember, Weight: 1, Grace: p.grace}
		p.joined = !s.apply(join).IsError()
		return
	}
	if !p.started {
		p.started = true
		s.apply(command.PoolStarted{Member: p.PoolMember})
	}
	if p.leaving {
		s.apply(command.PoolLeave{Member: p.PoolMember})
	}
	if s.isUnhealthy != nil && s.isUnhealthy(p) != p.unhealthy {
		p.unhealthy, p.reports = !p.unhealthy, p.reports+1
		report := command.PoolCondition{Member: p.PoolMember, Number: p.reports}
		if p.unhealthy {
			report.Unhealthy = "slow"
		}
		s.apply(report)
	}
	s.follow(p)
}

// follow reads the assignment of a process, and releases what is draining.
func (s *service) follow(p *process) {
	replies, _ := s.machine.Read(s.machine.Now(),
		[]command.Op{command.PoolAssignment{Member: p.PoolMember}})
	if replies[0].IsError() {
		p.kill()
		return
	}
	pairs, _ := replies[0].Lookup("owned")
	owned := map[int64]int64{}
	for pair := range slices.Chunk(pairs.Elements, 2) {
		owned[pair[0].Integer] = pair[1].Integer
		if p.owned[pair[0].Integer] != pair[1].Integer && s.now > s.from {
			s.moves++
		}
	}
	if p.owned = owned; len(owned) > 0 && p.firstPartition == 0 {
		p.firstPartition = s.now - p.born
	}
	release := command.PoolAcknowledge{Member: p.PoolMember}
	draining, _ := replies[0].Lookup("draining")
	for _, partition := range draining.Elements {
		release.Releases = append(release.Releases, command.Release{
			Partition: uint32(partition.Integer), Token: command.Token(owned[partition.Integer]),
		})
	}
	if len(release.Releases) > 0 {
		s.apply(release)
	}
}

package fsm

import (
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/ring"
)

// policyOp makes up an op of warm hand-overs or load reports.
func (s *scenario) policyOp(member command.PoolMember, record poolRecord) command.Op {
	state := s.machine.state
	if w, ok := state.workers.Get(workerKey{member.Pool, member.Worker}); ok {
		member.Session = w.session
	}
	switch s.pick(3) {
	case 0:
		policy := command.PoolPolicy{
			Warmup: int64(s.pick(3) * 300), Balance: command.PoolBalance(s.pick(2)),
			Report: int64(s.pick(3) * 50),
		}
		return command.PoolAlterWithPolicy{
			Alter: command.PoolAlter{Pool: member.Pool}, Fields: command.AllPolicyFields, Policy: policy,
		}
	case 1:
		ready := command.PoolReady{Member: member}
		for partition, part := range state.partitionsOf(member.Pool, record) {
			ready.Partitions = append(ready.Partitions,
				command.Release{Partition: uint32(partition), Token: part.token})
		}
		return ready
	}
	report := command.PoolReport{Member: member}
	for partition := range record.partitions + 1 {
		report.Loads = append(report.Loads,
			command.PartitionLoad{Partition: partition, Load: uint64(1000 / (1 + partition))})
	}
	return report
}

// goldenPolicyOps has each op of warm hand-overs and load reports.
func goldenPolicyOps(session command.SessionID) []command.Op {
	member := command.PoolMember{
		Pool: "warm", Worker: "w1", Session: session, SecretHash: scenarioSecret,
	}
	other, third := member, member
	other.Worker, third.Worker = "w2", "w3"
	create := command.PoolCreate{
		Pool: "warm", Partitions: 4, Settings: command.PoolSettings{Drain: 100},
	}
	policy := command.PoolPolicy{Warmup: 900, Balance: command.BalanceLoad, Report: 200, Tolerance: 5}
	return []command.Op{
		command.PoolCreateWithPolicy{Create: create, Policy: policy},
		command.PoolJoin{Member: member, Weight: 1, Address: "a:1"},
		command.PoolJoin{Member: other, Weight: 1},
		command.PoolReport{Member: member, Loads: []command.PartitionLoad{{Partition: 2, Load: 60}}},
		command.PoolReady{Member: other, Partitions: []command.Release{{Partition: 1, Token: 1}}},
		command.PoolAssignment{Member: other}, command.PoolTable{Pool: "warm"},
		command.PoolAlterWithPolicy{
			Alter:  command.PoolAlter{Pool: "warm", Fields: command.PoolMoves},
			Fields: command.PolicyTolerance, Policy: command.PoolPolicy{Tolerance: 20},
		},
		command.PoolJoinStarting{Member: third, Weight: 1, Zone: "z", Address: "a:3", Grace: 500},
		command.PoolInfo{Pool: "warm"}, command.PoolStarted{Member: third},
	}
}

// fillPolicyTables leaves a policy, loads, and preparations that the loads have caused.
func (s *scenario) fillPolicyTables() {
	const name = "loaded"
	s.seal(command.SessionOpen{SecretHash: scenarioSecret, TTLMilliseconds: 70_000},
		command.PoolCreateWithPolicy{
			Create: command.PoolCreate{
				Pool: name, Partitions: 8, Settings: command.PoolSettings{Drain: 100},
			},
			Policy: command.PoolPolicy{Warmup: 60_000, Balance: command.BalanceLoad, Report: 100},
		})
	session := command.SessionID{Index: s.index}
	var joins, reports []command.Op
	for i, id := range []string{"idle", "busy"} {
		member := command.PoolMember{
			Pool: name, Worker: id, Session: session, SecretHash: scenarioSecret,
		}
		report := command.PoolReport{Member: member}
		for partition := range uint32(8) {
			report.Loads = append(report.Loads,
				command.PartitionLoad{Partition: partition, Load: uint64(100 + i*int(partition))})
		}
		joins = append(joins, command.PoolJoin{Member: member, Weight: 1})
		reports = append(reports, report)
	}
	s.seal(joins...)
	for range 4 {
		s.now += 100
		s.seal(reports...)
	}
	// A worker that is ready for one of its partitions leaves a record of its warm-up.
	s.seal(command.PoolCreateWithPolicy{
		Create: command.PoolCreate{
			Pool: "warming", Partitions: 8, Settings: command.PoolSettings{Drain: 60_000, Moves: 4},
		},
		Policy: command.PoolPolicy{Warmup: 60_000},
	})
	ready := command.PoolReady{
		Member: command.PoolMember{Pool: "warming", Session: session, SecretHash: scenarioSecret},
	}
	for _, id := range []string{"first", "second"} {
		ready.Member.Worker = id
		s.seal(command.PoolJoin{Weight: 1, Member: ready.Member})
	}
	for partition := range uint32(5) {
		ready.Partitions = append(ready.Partitions,
			command.Release{Partition: partition, Token: s.machine.LastToken() - 1})
	}
	s.seal(ready)
	// A hand-over that delays others leaves a drain timeout.
	settings := command.PoolSettings{Drain: 60_000, Moves: 1}
	s.seal(command.PoolCreate{Pool: "delayed", Partitions: 4, Settings: settings})
	for _, id := range []string{"first", "second"} {
		s.seal(command.PoolJoin{Weight: 1, Member: command.PoolMember{
			Pool: "delayed", Worker: id, Session: session, SecretHash: scenarioSecret,
		}})
	}
	s.seal(command.PoolJoinStarting{Weight: 1, Member: command.PoolMember{
		Pool: "delayed", Worker: "third", Session: session, SecretHash: scenarioSecret,
	}})
	restarting := command.PoolMember{
		Pool: "restarted", Worker: "first", Session: session, SecretHash: scenarioSecret,
	}
	s.seal(command.PoolCreate{Pool: restarting.Pool, Partitions: 4, Settings: settings})
	s.seal(command.PoolJoin{Weight: 1, Member: restarting})
	s.seal(command.PoolLeave{Member: restarting, Restart: 60_000})
	s.seal(command.PoolJoinStarting{Weight: 1, Member: restarting})
}

// policies checks the tables of warm hand-overs and loads against the rest of the state.
func (c *consistency) policies(s *state) {
	s.drainTimeouts.All(func(name string, at command.Instant) bool {
		c.expect(s.pools.Has(name), "drain timeout of the absent pool %s", name)
		c.deadlines[drainDeadline(name, at)] = none{}
		return true
	})
	s.starting.All(func(k workerKey, _ startRecord) bool {
		c.expect(s.workers.Has(k), "%+v is starting and is not a worker", k)
		return true
	})
	s.restarts.All(func(k workerKey, _ command.Instant) bool {
		w, member := s.workers.Get(k)
		c.expect(member && w.state == workerReserved || s.starting.Has(k),
			"%+v is restarting, but is neither reserved nor starting", k)
		return true
	})
	s.warmups.All(func(k workerKey, _ warmupRecord) bool {
		w, member := s.workers.Get(k)
		c.expect(member && w.state == workerActive, "warm-up of %+v, which is not an active worker", k)
		return true
	})
	s.policies.All(func(name string, r policyRecord) bool {
		c.expect(s.pools.Has(name) && r.PoolPolicy != command.PoolPolicy{}, "policy %s: %+v", name, r)
		return true
	})
	s.loads.All(func(k chunkKey, loads []loadRecord) bool {
		chunk, _ := s.partitions.Get(k)
		c.expect(s.policyOf(k.pool).Report > 0 && len(loads) == len(chunk.parts), "loads of %+v", k)
		return true
	})
	s.preparations.All(func(k preparationKey, r preparationRecord) bool {
		w, member := s.workers.Get(workerKey{k.pool, r.worker})
		target, exists := s.targets.Get(k.pool)
		if !member || !exists || w.state != workerActive {
			c.expect(false, "%s prepares %+v and is not an active worker", r.worker, k)
			return true
		}
		chunk, _ := s.partitions.Get(chunkKey{k.pool, k.partition / chunkPartitions})
		part, slot := chunk.parts[k.partition%chunkPartitions], target.table.OwnerOf(int(k.partition))
		c.expect(slot != ring.None && target.table.Member(slot).ID == r.worker && part.owner != r.worker,
			"%s prepares %+v and is not its next owner", r.worker, k)
		if r.until != 0 {
			c.expect(part.draining == 0, "%+v drains before %s is ready", k, r.worker)
			c.deadlines[preparation{int(k.partition), r}.deadline(k.pool)] = none{}
		}
		return true
	})
}

package fsm

import (
	"github.com/coordd/coordd/fsm/command"
)

// workerStatus is what operators see of a worker beyond its state.
type workerStatus struct {
	conditionRecord
	word         string
	silentMs     int64 // since its last renewal; 0 unless that is more than half of its TTL
	waitingUntil command.Instant
}

// statusOf describes a worker at clock, which is the leader's and may be ahead of the state's.
func (s *reader) statusOf(pool, id string, w workerRecord, clock command.Instant) workerStatus {
	status := workerStatus{conditionRecord: s.conditionOf(pool, id), word: w.state.String()}
	if w.state == workerReserved {
		return status
	}
	if session, _ := s.sessions.Get(w.session); int64(clock-session.renewed()) > session.ttl/2 {
		status.silentMs = int64(clock - session.renewed())
	}
	if w.state == workerLeaving {
		return status
	}
	target, _ := s.targets.Get(pool)
	if _, hasShare := target.table.Slot(id); !hasShare && status.unhealthy == "" {
		status.waitingUntil = s.waitEnd(s.trustOf(pool), w, status.conditionRecord)
	}
	switch {
	case status.unhealthy != "":
		status.word = "unhealthy"
	case s.isStarting(pool, id):
		status.word = "starting"
	case status.waitingUntil != 0:
		status.word = "waiting"
	}
	return status
}

// fields returns the fields of a worker in POOL.INFO.
func (w workerStatus) fields() []command.Reply {
	if w.silentMs > 0 {
		w.word = "silent"
	}
	return []command.Reply{
		text("status"), text(w.word),
		text("silent_ms"), command.Integer(w.silentMs),
		text("unhealthy"), text(w.unhealthy),
		text("unhealthy_since_ms"), command.Integer(int64(w.unhealthySince)),
		text("waiting_until_ms"), command.Integer(int64(w.waitingUntil)),
		text("failing"), command.Integer(int64(w.failing)),
		text("basic"), command.Bool(w.basic),
	}
}

// PoolFailures counts what is wrong in a pool.
type PoolFailures struct {
	// Silent workers have not renewed their sessions for half of the TTL. Waiting ones have started,
	// and have no share yet because others have failed early.
	Silent, Unhealthy, Waiting int64
	// FailingFunctions is the sum of what the workers report.
	FailingFunctions int64
	// Lost counts the workers that have died since the pool was created.
	Lost int64
	// Unserved partitions are not parked, and have no owner or a silent or unhealthy one.
	Unserved, Parked, Suspects int64

	freeParked int64
}

func (s *reader) poolFailures(name string, n census, clock command.Instant) PoolFailures {
	f := PoolFailures{
		Lost: int64(s.trustOf(name).lostTotal), Unserved: n.free,
		Suspects: int64(len(s.blameOf(name).suspects())),
	}
	notServing := map[string]bool{"": true}
	for id, w := range s.workersOf(name) {
		status := s.statusOf(name, id, w, clock)
		f.FailingFunctions += int64(status.failing)
		switch {
		case status.silentMs > 0:
			f.Silent++
		case status.unhealthy != "":
			f.Unhealthy++
		case status.word == "waiting":
			f.Waiting++
		}
		if status.silentMs > 0 || status.unhealthy != "" {
			notServing[id] = true
			f.Unserved += n.ofWorker[id].owned
		}
	}
	for _, partition := range s.parkedOf(name) {
		f.Parked++
		owner := s.partOf(name, int(partition)).owner
		if notServing[owner] {
			f.Unserved--
		}
		if owner == "" {
			f.freeParked++
		}
	}
	return f
}

func (s *reader) partOf(pool string, partition int) partRecord {
	chunk, _ := s.partitions.Get(chunkKey{pool, uint32(partition / chunkPartitions)})
	if chunk.parts == nil {
		return partRecord{}
	}
	return chunk.parts[partition%chunkPartitions]
}

// failureFields returns the fields about failures in a pool's map.
func (v *view) failureFields(name string, n census) []command.Reply {
	f, trust := v.s.poolFailures(name, n, v.clock), v.s.trustOf(name)
	var lastLost command.Instant
	if len(trust.lost) > 0 {
		lastLost = trust.lost[0].at
	}
	return []command.Reply{
		text("unserved"), command.Integer(f.Unserved),
		text("parked"), command.Integer(f.Parked),
		text("suspects"), command.Integer(f.Suspects),
		text("silent_workers"), command.Integer(f.Silent),
		text("unhealthy_workers"), command.Integer(f.Unhealthy),
		text("waiting_workers"), command.Integer(f.Waiting),
		text("failing_functions"), command.Integer(f.FailingFunctions),
		text("lost_workers"), command.Integer(f.Lost),
		text("last_lost_ms"), command.Integer(int64(lastLost)),
		text("wait_ms"), command.Integer(trust.waitMs),
		text("wait_until_ms"), command.Integer(int64(trust.waitUntil)),
		text("shared_failure"), command.Bool(trust.sharedFailure),
	}
}

// failureLists returns the lists about failures in POOL.INFO.
func (v *view) failureLists(name string) []command.Reply {
	var parked, suspects, lost []command.Reply
	for _, partition := range v.s.parkedOf(name) {
		r, _ := v.s.parked.Get(pinKey{name, partition})
		parked = append(parked, command.Map(
			text("partition"), command.Integer(int64(partition)),
			text("reason"), text(r.reason),
			text("actor"), text(r.actor),
			text("since_ms"), command.Integer(int64(r.since))))
	}
	blame := v.s.blameOf(name)
	for _, b := range blame.suspects() {
		var until command.Instant
		if blame.delayed == b.partition && blame.delayedUntil > v.s.now {
			until = blame.delayedUntil
		}
		suspects = append(suspects, command.Map(
			text("partition"), command.Integer(int64(b.partition)),
			text("deaths"), command.Integer(int64(b.deaths)),
			text("delayed_until_ms"), command.Integer(int64(until))))
	}
	for _, w := range v.s.trustOf(name).lost {
		lost = append(lost, command.Map(
			text("worker"), text(w.id),
			text("at_ms"), command.Integer(int64(w.at)),
			text("lifetime_ms"), command.Integer(w.lifetimeMs),
			text("partitions"), command.Integer(int64(w.partitions))))
	}
	return []command.Reply{
		text("parked_partitions"), command.Array(parked...),
		text("suspect_partitions"), command.Array(suspects...),
		text("lost"), command.Array(lost...),
	}
}

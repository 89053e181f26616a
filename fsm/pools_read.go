package fsm

import (
	"fmt"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
	"github.com/coordd/coordd/ring"
)

func (v *view) listPools() command.Reply {
	var list []command.Reply
	v.s.pools.All(func(name string, r poolRecord) bool {
		list = append(list, v.poolReply(name, r, false))
		return true
	})
	return command.Array(list...)
}

func (v *view) poolInfo(op command.PoolInfo) command.Reply {
	record, ok := v.s.pools.Get(op.Pool)
	if !ok {
		return noPool(op.Pool)
	}
	return v.poolReply(op.Pool, record, true)
}

// census counts what a pool's partitions are.
type census struct {
	owned, draining, overdue, free, waiting int64
	ofWorker                                map[string]*workerCensus

	preparing int64          // those of waiting whose next owner is not ready yet
	hottest   []hotPartition // by falling load
}

type workerCensus struct{ owned, draining, target, preparing, load int64 }

func (s *reader) census(
	name string, record poolRecord, partitions func(yield func(int, partRecord) bool),
) census {
	n := census{ofWorker: map[string]*workerCensus{}}
	for id := range s.workersOf(name) {
		n.ofWorker[id] = &workerCensus{}
	}
	for _, r := range s.preparationsOf(name) {
		if r.until != 0 {
			n.preparing++
			n.ofWorker[r.worker].preparing++
		}
	}
	target, _ := s.targets.Get(name)
	loads, now := s.loadsOf(name, record), s.now
	for partition, part := range partitions {
		if loads != nil {
			n.noteLoad(partition, part.owner, loads[partition].Value())
		}
		should := ""
		if slot := target.table.OwnerOf(partition); slot != ring.None {
			should = target.table.Member(slot).ID
			if w := n.ofWorker[should]; w != nil {
				w.target++
			}
		}
		if part.owner == "" {
			n.free++
			continue
		}
		n.owned++
		w := n.ofWorker[part.owner]
		w.owned++
		switch {
		case part.draining != 0:
			n.draining++
			w.draining++
			if part.draining.Add(record.settings.Drain) <= now {
				n.overdue++
			}
		case part.owner != should:
			n.waiting++
		}
	}
	return n
}

// partitionsOf lists the partitions of a pool in order, those that were never granted too.
func (s *reader) partitionsOf(
	name string, record poolRecord,
) func(yield func(int, partRecord) bool) {
	return partitionsIn(record, func(number uint32) ([]partRecord, bool) {
		chunk, _ := s.partitions.Get(chunkKey{name, number})
		return chunk.parts, true
	})
}

// partitionsOf lists them for a read. It ends early when the read is to be repeated.
func (v *view) partitionsOf(
	name string,
	record poolRecord,
) func(yield func(int, partRecord) bool) {
	return partitionsIn(record, func(number uint32) ([]partRecord, bool) {
		if !v.visit(chunkPartitions) {
			return nil, false
		}
		chunk, _ := v.s.partitions.Get(chunkKey{name, number})
		return chunk.parts, true
	})
}

// partitionsIn lists the partitions of a pool, whose chunks it is given, until there is one that it
// does not get.
func partitionsIn(
	record poolRecord,
	chunk func(number uint32) (parts []partRecord, ok bool),
) func(yield func(int, partRecord) bool) {
	return func(yield func(int, partRecord) bool) {
		var parts []partRecord
		for partition := range int(record.partitions) {
			if partition%chunkPartitions == 0 {
				var ok bool
				if parts, ok = chunk(uint32(partition / chunkPartitions)); !ok {
					return
				}
			}
			var part partRecord
			if parts != nil {
				part = parts[partition%chunkPartitions]
			}
			if !yield(partition, part) {
				return
			}
		}
	}
}

// poolReply is the map of a pool, with its workers if they are asked for.
func (v *view) poolReply(name string, r poolRecord, workers bool) command.Reply {
	n := v.s.census(name, r, v.partitionsOf(name, r))
	reply := command.Map(
		text("name"), text(name),
		text("incarnation"), text(r.incarnation.String()),
		text("partitions"), command.Integer(int64(r.partitions)),
		text("zones"), text(ring.Zones(r.settings.Zones).String()),
		text("debounce_ms"), command.Integer(r.settings.Debounce),
		text("drain_ms"), command.Integer(r.settings.Drain),
		text("moves"), command.Integer(int64(r.settings.Moves)),
		text("version"), command.Integer(int64(r.version)),
		text("now_ms"), command.Integer(int64(v.s.now)),
		text("rebalance_ms"), command.Integer(int64(r.due)),
		text("workers_total"), command.Integer(int64(len(n.ofWorker))),
		text("owned"), command.Integer(n.owned),
		text("draining"), command.Integer(n.draining),
		text("free"), command.Integer(n.free),
		text("waiting"), command.Integer(n.waiting),
		text("overdue"), command.Integer(n.overdue),
	)
	extended := v.s.atLeast(versions.Capacity)
	if extended {
		reply.Elements = append(reply.Elements, policyFields(v.s.policyOf(name))...)
		reply.Elements = append(reply.Elements, text("preparing"), command.Integer(n.preparing))
	}
	failures := v.s.atLeast(versions.Jobs)
	var problems poolProblems
	if failures {
		problems = v.s.poolProblems(name, n, v.clock)
		reply.Elements = append(reply.Elements, v.failureFields(name, problems)...)
	}
	if !workers {
		return reply
	}
	var list []command.Reply
	for id, w := range v.s.workersOf(name) {
		worker := workerReply(id, w, *n.ofWorker[id])
		if extended {
			worker.Elements = append(worker.Elements,
				text("preparing"), command.Integer(n.ofWorker[id].preparing),
				text("load"), command.Integer(n.ofWorker[id].load))
		}
		if v.s.isStarting(name, id) {
			worker.Elements = append(worker.Elements, text("starting"), command.Bool(true))
		}
		if failures {
			status := v.s.statusOf(name, id, w, v.clock)
			worker.Elements = append(worker.Elements, status.fields()...)
			if v.s.atLeast(versions.Failures) {
				later := v.s.laterWorkerFields(w, status, problems.addresses)
				worker.Elements = append(worker.Elements, later...)
			}
		}
		list = append(list, worker)
	}
	reply.Elements = append(reply.Elements, text("workers"), command.Array(list...))
	if extended {
		reply.Elements = append(reply.Elements, text("hottest"), n.hottestReply())
	}
	if failures {
		reply.Elements = append(reply.Elements, v.failureLists(name)...)
	}
	return reply
}

func workerReply(id string, w workerRecord, n workerCensus) command.Reply {
	return command.Map(
		text("worker"), text(id),
		text("epoch"), text(w.epoch.String()),
		text("session"), text(sessionText(w.session)),
		text("zone"), text(w.zone),
		text("weight"), command.Integer(int64(w.weight)),
		text("address"), text(w.address),
		text("state"), text(w.state.String()),
		text("until_ms"), command.Integer(int64(w.until)),
		text("owned"), command.Integer(n.owned),
		text("draining"), command.Integer(n.draining),
		text("target"), command.Integer(n.target),
		text("since_ms"), command.Integer(int64(w.since)),
	)
}

func sessionText(id command.SessionID) string {
	if id.IsZero() {
		return ""
	}
	return id.String()
}

// membership is the map that a worker is answered; what it owns it asks for apart, since that can be long.
func (p *pool) membership(id string, w workerRecord) command.Reply {
	session, _ := p.e.m.state.sessions.Get(w.session)
	reply := command.Map(
		text("name"), text(p.name),
		text("incarnation"), text(p.record.incarnation.String()),
		text("partitions"), command.Integer(int64(p.record.partitions)),
		text("version"), command.Integer(int64(p.record.version)),
		text("worker"), text(id),
		text("epoch"), text(w.epoch.String()),
		text("state"), text(w.state.String()),
		text("now_ms"), command.Integer(int64(p.e.m.state.now)),
		text("deadline_ms"), command.Integer(int64(max(session.deadline, w.until))),
	)
	if p.e.m.state.isStarting(p.name, id) {
		reply.Elements = append(reply.Elements, text("start_ms"), command.Integer(p.startDelay()))
	}
	return reply
}

// assignment tells a worker what it owns, with which tokens, and what of it to hand over.
func (v *view) assignment(op command.PoolAssignment) command.Reply {
	session, problem := v.s.authorize(op.Member.Session, op.Member.SecretHash)
	if problem != nil {
		return *problem
	}
	v.passed(session.deadline)
	record, ok := v.s.pools.Get(op.Member.Pool)
	if !ok {
		return noPool(op.Member.Pool)
	}
	w, problem := v.s.memberOf(op.Member)
	if problem != nil {
		return *problem
	}
	var owned, draining []command.Reply
	for partition, part := range v.partitionsOf(op.Member.Pool, record) {
		if part.owner != op.Member.Worker {
			continue
		}
		owned = append(owned, command.Integer(int64(partition)), command.Integer(int64(part.token)))
		if part.draining != 0 {
			draining = append(draining, command.Integer(int64(partition)))
		}
	}
	reply := command.Map(
		text("name"), text(op.Member.Pool),
		text("incarnation"), text(record.incarnation.String()),
		text("partitions"), command.Integer(int64(record.partitions)),
		text("version"), command.Integer(int64(record.version)),
		text("worker"), text(op.Member.Worker),
		text("epoch"), text(w.epoch.String()),
		text("state"), text(w.state.String()),
		text("now_ms"), command.Integer(int64(v.s.now)),
		text("deadline_ms"), command.Integer(int64(session.deadline)),
		text("owned"), command.Array(owned...),
		text("draining"), command.Array(draining...),
	)
	if v.s.atLeast(versions.Jobs) {
		status := v.s.statusOf(op.Member.Pool, op.Member.Worker, w, v.clock)
		reply.Elements = append(reply.Elements, text("status"), text(status.word),
			text("report"), command.Integer(int64(status.report)),
			text("basic"), command.Bool(status.basic))
		if status.word == "waiting" && v.s.atLeast(versions.Failures) {
			remaining := max(1, int64(status.waitingUntil-v.clock))
			reply.Elements = append(reply.Elements, text("wait_ms"), command.Integer(remaining))
		}
		if w.state == workerLeaving && v.s.atLeast(versions.Failures) {
			warmup := v.s.policyOf(op.Member.Pool).Warmup
			reply.Elements = append(reply.Elements, text("warmup_ms"), command.Integer(warmup))
		}
	}
	return v.withPolicy(reply, op.Member.Pool, v.preparationsFor(op.Member))
}

// withPolicy adds to an assignment or a table what workers need to know of the pool's policy. The
// replies of a pool without a policy stay short.
func (v *view) withPolicy(reply command.Reply, pool string, preparing command.Reply) command.Reply {
	if v.s.policies.Has(pool) || len(preparing.Elements) > 0 {
		reply.Elements = append(reply.Elements, text("preparing"), preparing,
			text("report_ms"), command.Integer(v.s.policyOf(pool).Report))
	}
	return reply
}

// poolTable tells a router who owns what.
func (v *view) poolTable(op command.PoolTable) command.Reply {
	record, ok := v.s.pools.Get(op.Pool)
	if !ok {
		return noPool(op.Pool)
	}
	since := sinceOf(op, record)
	var table *poolChanges
	if since == 0 && v.outside != nil {
		table = v.fullTable(op.Pool, record)
	} else {
		table = v.changesOf(op.Pool, record, since)
	}
	reply := command.Map(
		text("name"), text(op.Pool),
		text("incarnation"), text(record.incarnation.String()),
		text("partitions"), command.Integer(int64(record.partitions)),
		text("from"), command.Integer(int64(since)),
		text("version"), command.Integer(int64(record.version)),
		text("delta"), command.Bool(since > 0),
		text("now_ms"), command.Integer(int64(v.s.now)),
		text("workers"), table.workers,
		text("changes"), table.changes,
	)
	var parked []command.Reply
	for _, partition := range v.s.parkedOf(op.Pool) {
		parked = append(parked, command.Integer(int64(partition)))
	}
	if len(parked) > 0 {
		reply.Elements = append(reply.Elements, text("parked"), command.Array(parked...))
	}
	return v.withPolicy(reply, op.Pool, v.preparationsSince(op.Pool, since))
}

func (s *reader) roster(pool string) (roster []command.Reply) {
	for id, w := range s.workersOf(pool) {
		roster = append(roster, text(id), text(w.zone), text(w.address))
	}
	return roster
}

// explainKey tells where a key is and why.
func (v *view) explainKey(op command.PoolExplain) command.Reply {
	record, ok := v.s.pools.Get(op.Pool)
	if !ok {
		return noPool(op.Pool)
	}
	target, _ := v.s.targets.Get(op.Pool)
	plan := target.table.Explain(op.Key)
	part, parked := v.s.partOf(op.Pool, plan.Partition), v.s.isParked(op.Pool, plan.Partition)
	owner, _ := v.s.workers.Get(workerKey{op.Pool, part.owner})
	var standbys []command.Reply
	for _, id := range plan.Standbys {
		standbys = append(standbys, text(id))
	}
	sentence := plan.String()
	switch {
	case parked:
		sentence += "an operator has parked it, so it gets no owner until it is resumed\n"
	case part.owner == "":
		sentence += fmt.Sprintf("now nobody owns it; the last token was %d\n", part.token)
	case part.owner == plan.Owner.ID:
		sentence += fmt.Sprintf("it owns it with token %d\n", part.token)
	default:
		sentence += fmt.Sprintf("now %s owns it with token %d and is to hand it over\n", part.owner, part.token)
	}
	reply := command.Map(
		text("pool"), text(op.Pool),
		text("incarnation"), text(record.incarnation.String()),
		text("version"), command.Integer(int64(record.version)),
		text("partition"), command.Integer(int64(plan.Partition)),
		text("owner"), text(part.owner),
		text("address"), text(owner.address),
		text("token"), command.Integer(int64(part.token)),
		text("state"), command.Integer(part.state()),
		text("target"), text(plan.Owner.ID),
		text("standbys"), command.Array(standbys...),
		text("text"), text(sentence),
	)
	if v.s.atLeast(versions.Jobs) {
		reply.Elements = append(reply.Elements, text("parked"), command.Bool(parked))
	}
	return reply
}

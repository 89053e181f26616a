package native

import (
	"context"
	"math"
	"slices"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
)

// PoolSync is a POOL.SYNC: it applies a worker's report, and reads its assignment.
type PoolSync struct {
	Member command.PoolMember

	basic  bool
	number uint64 // of the report; 0 if there is none

	started, leaving, crashed bool
	unhealthy                 string
	failing                   uint64
	released, ready           []command.Release
	loads                     []command.PartitionLoad
}

func parsePoolSync(r request) (Call, *command.Reply) {
	o, member := poolMember("POOL.SYNC", r.argv)
	p := &PoolSync{Member: member}
	for o.more() {
		switch {
		case o.flag("basic"):
			p.basic = true
		case o.number("report", 1, math.MaxInt64, &p.number):
		case p.number == 0 || !p.parseReport(o):
			o.unknown()
		}
	}
	return Call{Wait: p}, o.problem()
}

// parseReport takes one of the options that may follow REPORT.
func (p *PoolSync) parseReport(o *options) bool {
	switch {
	case o.flag("started"):
		p.started = true
	case o.flag("leaving"):
		p.leaving = true
	case o.flag("crashed"):
		p.crashed = true
	case o.text("unhealthy", "a reason", command.MaxHealthReasonBytes, &p.unhealthy):
		if p.unhealthy == "" {
			o.fail(errorf("POOL.SYNC: UNHEALTHY needs a reason that is not empty"))
		}
	case o.number("failing", 0, command.MaxPoolPartitions, &p.failing):
	case o.countedPairs("released", func(pairs [][]byte) { p.released = o.tokenPairs(pairs) }):
	case o.countedPairs("ready", func(pairs [][]byte) { p.ready = o.tokenPairs(pairs) }):
	case o.countedPairs("load", func(pairs [][]byte) { p.loads = o.loadPairs(pairs) }):
	default:
		return false
	}
	return true
}

// countedPairs takes an option that is followed by a count and that many pairs.
func (o *options) countedPairs(name string, take func(pairs [][]byte)) bool {
	var count uint64
	if !o.number(name, 0, command.MaxPoolPartitions, &count) {
		return false
	}
	if !o.failed && int(2*count) > len(o.left) {
		o.fail(errorf("%s: %q is followed by fewer than %d pairs", o.command, name, count))
	}
	if !o.failed {
		take(o.left[:2*count])
		o.left = o.left[2*count:]
	}
	return true
}

// syncHasReport reports whether the arguments of a POOL.SYNC go beyond the member and BASIC.
func syncHasReport(argv [][]byte) bool { return len(argv) > 7 }

// SyncPool runs a POOL.SYNC. It needs nothing of the client, so several may run at once.
func (s *Service) SyncPool(ctx context.Context, lane uint64, sync *PoolSync) command.Reply {
	return s.Await(ctx, lane, sync, nil)
}

// Option implements Wait.
func (*PoolSync) Option() string { return "" }

func (p *PoolSync) wait(ctx context.Context, s *Service, lane uint64, _ Client) command.Reply {
	membership := p.write(ctx, s, lane, p.ops())
	if membership.IsError() {
		return membership
	}
	// A read of its own stays out of the log, where every node would scan the partitions for it.
	assignment := s.execute(ctx, lane, command.PoolAssignment{Member: p.Member})
	if basic, known := assignment.Lookup("basic"); known && p.basic && basic.Integer == 0 {
		ops := []command.Op{command.PoolCondition{Member: p.Member, Basic: true}}
		if stored := p.write(ctx, s, lane, ops); stored.IsError() {
			return stored
		}
		assignment = s.execute(ctx, lane, command.PoolAssignment{Member: p.Member})
	}
	switch {
	case assignment.Code == command.CodeNoWorker &&
		(p.leaving || stringIn(membership, "state") == "leaving"):
		return leftReply(membership)
	case p.leaving && transport.OutcomeOf(assignment.Code).Retry == transport.RetryLater:
		// After "not run", the worker would take the NOWORKER of its retry for an eviction.
		return command.Errorf(command.CodeUnknownOutcome,
			"the leave was applied, but the assignment could not be read")
	}
	return assignment
}

// ops returns the report as ops. The leave goes before the releases, or the worker would be granted
// those partitions again.
func (p *PoolSync) ops() []command.Op {
	if p.number == 0 {
		return nil
	}
	ops := []command.Op{command.PoolCondition{
		Member: p.Member, Number: p.number, Basic: p.basic, Crashed: p.crashed,
		Unhealthy: p.unhealthy, Failing: uint32(p.failing),
	}}
	add := func(op command.Op) { ops = append(ops, command.PoolIfLatest{Op: op, Number: p.number}) }
	switch {
	case p.leaving:
		add(command.PoolLeave{Member: p.Member})
	case p.started:
		add(command.PoolStarted{Member: p.Member})
	}
	for loads := range slices.Chunk(p.loads, command.MaxReleases) {
		add(command.PoolReport{Member: p.Member, Loads: loads})
	}
	for ready := range slices.Chunk(p.ready, command.MaxReleases) {
		add(command.PoolReady{Member: p.Member, Partitions: ready})
	}
	for released := range slices.Chunk(p.released, command.MaxReleases) { // tokens protect these
		ops = append(ops, command.PoolAcknowledge{Member: p.Member, Releases: released})
	}
	return ops
}

// write runs the ops of a report. It returns the first error, or else the first reply with the
// highest version of all replies. NOWORKER after the first op only means that the worker has left.
func (p *PoolSync) write(
	ctx context.Context, s *Service, lane uint64, ops []command.Op,
) command.Reply {
	if len(ops) == 0 {
		return command.Map()
	}
	replies, err := s.node.Execute(ctx, lane, ops)
	if err != nil {
		return Refusal(err)
	}
	var version int64
	for i, reply := range replies {
		if reply.IsError() && (i == 0 || reply.Code != command.CodeNoWorker) {
			return reply
		}
		version = max(version, numberIn(reply, "version"))
	}
	return withField(replies[0], "version", command.Integer(version))
}

// leftReply returns the assignment of a worker that has left with this report.
func leftReply(membership command.Reply) command.Reply {
	reply := withField(membership, "state", text("left"))
	reply = withField(reply, "status", text("leaving"))
	reply = withField(reply, "report", command.Integer(numberIn(membership, "report")))
	reply = withField(reply, "owned", command.Array())
	return withField(reply, "draining", command.Array())
}

// withField returns a copy of a map in which a field has the given value.
func withField(reply command.Reply, name string, value command.Reply) command.Reply {
	reply.Elements = slices.Clone(reply.Elements)
	for i := 0; i+1 < len(reply.Elements); i += 2 {
		if string(reply.Elements[i].Text) == name {
			reply.Elements[i+1] = value
			return reply
		}
	}
	reply.Elements = append(reply.Elements, text(name), value)
	return reply
}

func stringIn(reply command.Reply, field string) string {
	value, _ := reply.Lookup(field)
	return string(value.Text)
}

package world

import "github.com/coordd/coordd/fsm/command"

// reporter sends the ops into which a node turns the POOL.SYNC of one membership.
type reporter struct {
	client    *client
	member    command.PoolMember
	number    uint64
	unhealthy string
	sent      []command.Op
}

// report sends the next report, with one of its parts unless that is nil.
func (r *reporter) report(crashed bool, part command.Op) {
	r.number++
	ops := []command.Op{command.PoolCondition{
		Member: r.member, Number: r.number, Crashed: crashed, Unhealthy: r.unhealthy,
	}}
	if part != nil {
		ops = append(ops, command.PoolIfLatest{Op: part, Number: r.number})
	}
	for _, op := range ops {
		_, _ = r.client.ask(op)
	}
	r.sent = append(r.sent, ops...)
}

// vary sometimes changes the worker's health, sends a late copy, or parks or resumes a partition.
func (r *reporter) vary() {
	c := r.client
	partition := uint32(c.chance.IntN(3))
	switch choice := c.chance.IntN(16); {
	case choice == 0:
		r.unhealthy = "no database"
		r.report(false, nil)
	case choice < 4:
		r.unhealthy = ""
		r.report(false, command.PoolStarted{Member: r.member})
	case choice < 7 && len(r.sent) > 0:
		_, _ = c.ask(pick(c.chance, r.sent...))
	case choice == 7:
		_, _ = c.ask(command.PoolPark{Pool: poolName, Partition: partition, Reason: "a bad record"})
	case choice == 8:
		_, _ = c.ask(command.PoolResume{Pool: poolName, Partition: partition})
	}
}

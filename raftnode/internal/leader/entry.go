package leader

import (
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode/internal/schedule"
)

// entry is a log entry before it is encoded.
type entry struct {
	head, tail []command.Op // the leader's own commands
	batch      *schedule.Batch
	instant    command.Instant
	monotonic  time.Duration // the reading that belongs to instant
}

func (e *entry) len() int { return len(e.head) + e.batch.Len() + len(e.tail) }

// propose builds one entry and passes it to Raft. It reports false if there was nothing to propose.
// The entry is stamped after its last command was chosen, so no lease starts before its request
// arrived.
func (p *proposer) propose(task task, proposed chan<- *proposal) bool {
	var e entry
	e.head, e.tail = p.housekeeping(task)
	reserved := command.EntrySize{Commands: len(e.head) + len(e.tail)}
	for _, ops := range [][]command.Op{e.head, e.tail} {
		for _, op := range ops {
			reserved.Bytes += len(command.AppendCommand(nil, command.Command{Op: op}))
		}
	}
	state := p.Machine.Timeline()
	if state.CountsOutages {
		reserved.Commands += outageRoom.Commands
		reserved.Bytes += outageRoom.Bytes
	}
	e.batch = p.scheduler.Next(p.clock.monotonic(), reserved)
	if e.len() == 0 {
		return false
	}
	p.opening = nil
	e.instant, e.monotonic = p.clock.read()
	p.lastProposal = e.monotonic
	p.recordOutages(&e, state)
	// An entry that nodes would reject as a whole must never be proposed.
	data := p.encode(&e, reserved.Bytes)
	for e.batch.Len() > 0 && !isReadable(data, e.batch) {
		p.scheduler.Shrink(e.batch)
		data = p.encode(&e, reserved.Bytes)
	}
	if e.len() == 0 {
		return true // its only command was rejected
	}
	p.scheduler.Start(e.batch, e.monotonic)
	p.backlogged.Store(p.scheduler.Backlogged())
	one := &proposal{
		batch: e.batch, head: len(e.head), tail: len(e.tail), expires: task == expireTask,
		at: e.monotonic, future: p.Log.Apply(data, CommitTimeout),
	}
	p.inFlight = append(p.inFlight, one)
	p.Metrics.EntrySealed(e.len())
	proposed <- one
	return true
}

func (p *proposer) encode(e *entry, reservedBytes int) []byte {
	size := schedule.EntryOverhead + reservedBytes
	for i := range e.batch.Len() {
		size += len(e.batch.Encoded(i))
	}
	data := command.AppendEntryHead(make([]byte, 0, size), p.Term, e.instant, e.len())
	add := func(c command.Command) {
		if c.Op.Kind() == command.KindClockOffset { // its value depends on the entry's timestamp
			c.Op = command.ClockOffset{Milliseconds: p.unix.offset(e.instant, e.monotonic)}
		}
		data = command.AppendCommand(data, c)
	}
	for _, op := range e.head {
		add(command.Command{Op: op})
	}
	for i := range e.batch.Len() {
		if e.batch.Op(i).Kind() == command.KindClockOffset {
			add(e.batch.Command(i))
		} else {
			data = append(data, e.batch.Encoded(i)...)
		}
	}
	for _, op := range e.tail {
		add(command.Command{Op: op})
	}
	return data
}

// isReadable reports whether every node will accept an encoded entry.
func isReadable(data []byte, batch *schedule.Batch) bool {
	if len(data) > command.MaxEntryBytes && batch.HasLarge() {
		_, err := command.DecodeEntry(data)
		return err == nil
	}
	return command.CheckEntry(data) == nil
}

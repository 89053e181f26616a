package schedule

import "github.com/coordd/coordd/fsm/command"

const (
	// minWindow batches may always be in flight, so that one is replicated while another is applied.
	minWindow = 2
	// maxShapes limits the memory of cheapShapes.
	maxShapes = 4096
	// While fewer than lightLoad commands are in flight, a command is proposed at once.
	lightLoad = 6
	// Above that, a batch has at least one batchDivisor-th of the commands in flight.
	batchDivisor = 3
)

// worthEntry reports whether the waiting commands justify another entry. An entry costs far more
// CPU time than a command, so batches grow with the load. At a steady rate, a command then waits
// for at most about a third of a commit. load is the number of commands in flight or expected.
func worthEntry(waiting, load int) bool {
	return load < lightLoad || waiting*batchDivisor >= load
}

// Full reports whether no further batch may be proposed. More than minWindow batches are in flight
// only while they add up to less than a full one. That bounds the bytes and the work that a
// keepalive can find ahead of it in the log.
func (s *Scheduler) Full() bool {
	bytes, cost := 0, 0
	for _, b := range s.inFlight {
		bytes, cost = bytes+b.bytes, cost+b.cost
	}
	return len(s.inFlight) >= s.MaxInFlight ||
		len(s.inFlight) >= minWindow && (bytes >= command.MaxEntryBytes || cost >= maxBatchCost)
}

// cheapShapes has the scripts and transactions that did little work when they last ran. Their cost
// cannot be predicted otherwise, so any other one counts as a full batch.
type cheapShapes map[command.ReplyShape]bool

func (c cheapShapes) cost(s slot) int {
	profile := &s.item.Profiles[s.index]
	if profile.Reply.Size > 0 && !c[profile.Reply] {
		return maxBatchCost
	}
	return profile.Cost
}

// learn records the commands of an applied batch.
func (c *cheapShapes) learn(b *Batch, report Report) {
	if *c == nil || len(*c) >= maxShapes {
		*c = cheapShapes{}
	}
	for i, s := range b.slots {
		shape := s.item.Profiles[s.index].Reply
		if shape.Size > 0 && report.Replies[i].Type != command.ReplyAgain {
			(*c)[shape] = true
		}
	}
	for _, i := range report.Long {
		delete(*c, b.slots[i].item.Profiles[b.slots[i].index].Reply)
	}
}

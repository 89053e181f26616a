package resp

import (
	"time"

	"github.com/coordd/coordd/fsm/command"
)

// answering sends the answers of a batch in the order of its requests, each as soon as the replies
// before it are there.
type answering struct {
	c       *connection
	slots   []slot // those that have no answer yet
	first   int    // the op of the first reply
	replies []command.Reply
	held    bool // the next answer waits for the end of the batch, and all replies with it
	ended   bool // nothing more can be sent

	// took is how long the node has worked on what is answered next. since is when that began, or
	// went on after clients have taken answers.
	took  time.Duration
	since time.Time
}

// answering begins to answer a batch.
func (c *connection) answering(slots []slot) answering {
	return answering{c: c, slots: slots, since: time.Now()}
}

// deliver takes the next replies and sends what they answer. When they do not come at once, the
// client gets them while the rest is under way.
func (a *answering) deliver(replies []command.Reply) {
	a.took += time.Since(a.since)
	defer func() { a.since = time.Now() }()
	if a.held {
		a.replies = append(a.replies, replies...)
		return
	}
	a.first += len(a.replies)
	a.replies = replies
	sent := false
	for len(a.slots) > 0 && !a.ended {
		s := &a.slots[0]
		// An answer, or what follows it, may need the connection, which is in use until the batch ends.
		a.held = s.after != nil || s.usesLane
		if a.held || s.op >= a.first+len(a.replies) {
			break
		}
		a.answer(s, nil)
		sent = true
	}
	if sent && len(a.slots) > 0 && !a.ended {
		a.c.leaveBatches() // its client may take long to read
		if a.c.output.Flush() != nil {
			a.drop()
		}
	}
}

// finish answers what is left when no more replies come.
func (a *answering) finish(failure error) {
	a.took += time.Since(a.since)
	for len(a.slots) > 0 && !a.ended {
		a.answer(&a.slots[0], failure)
	}
}

// answer sends one answer and goes on to the next slot.
func (a *answering) answer(s *slot, failure error) {
	c := a.c
	if s.op >= 0 && !c.settle(s, s.op-a.first, a.replies, failure) {
		a.ended = true
		return
	}
	if s.answer.reply.IsError() || s.transaction != nil {
		c.reportRefusal(s, a.results(s))
	}
	if s.op >= 0 {
		c.observe(s, a.took)
	} else {
		c.observe(s, 0)
	}
	appendAnswer := func(to []byte, flow flow) []byte { return c.appendInTurns(to, s, flow) }
	if !s.muted && c.output.Stream(appendAnswer) != nil {
		a.drop()
		return
	}
	if s.after != nil {
		s.after()
	}
	a.slots = a.slots[1:]
}

// results are the elements of the node's reply for a slot, before a finisher changed them.
func (a *answering) results(s *slot) []command.Reply {
	if at := s.op - a.first; s.op >= 0 && at < len(a.replies) {
		return a.replies[at].Elements
	}
	return nil
}

func (a *answering) drop() {
	a.c.dropped = true
	a.ended = true
}

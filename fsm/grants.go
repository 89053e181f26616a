package fsm

import "github.com/coordd/coordd/fsm/command"

// grant is all that a holder is told, in replicated time.
type grant struct {
	id            command.WaiterID
	acquire       *acquireRecord // is never changed
	now, deadline command.Instant
}

// grantFields are the names of what a grant tells. All grants share them, since they are many.
var grantFields = texts([]string{
	"token", "remaining_ms", "now_ms", "deadline_ms", "waiter", "mode", "name", "names", "count",
	"until_ms", "waited_ms", "permits", "limit",
}).Elements

func (g grant) reply() command.Reply {
	a := g.acquire
	names := texts(a.names)
	return fields(grantFields,
		command.Integer(int64(a.token)),
		command.Integer(max(1, int64(g.deadline-g.now))),
		command.Integer(int64(g.now)),
		command.Integer(int64(g.deadline)),
		command.Bulk(appendID(make([]byte, 0, 16), g.id)),
		text(a.modeName()),
		names.Elements[0],
		names,
		command.Integer(int64(a.count)),
		command.Integer(int64(a.until)),
		command.Integer(int64(a.since-a.asked)),
		command.Integer(max(1, int64(a.permits))),
		command.Integer(int64(a.limit)),
	)
}

// grantOf tells a holder all that it must know.
func (s *state) grantOf(id command.WaiterID, a acquireRecord) command.Reply {
	_, deadline, _ := s.endOf(a)
	return grant{id, &a, s.now, deadline}.reply()
}

// answerGrant answers the running acquire, which has just been granted. Where the grant is the
// command's whole reply, an empty map stands for it until Draft.Finish.
func (e *effects) answerGrant(name string) command.Reply {
	s := e.m.state
	a := &s.acquires.find(e.position).value
	_, deadline, ended := s.endOf(*a)
	if ended || e.inTransaction {
		return s.acquired(name, e.position)
	}
	e.m.entry.grants = append(e.m.entry.grants, grant{e.position, a, s.now, deadline})
	return command.Map()
}

// Draft is what an entry did, without the fields of the replies that grant a native lock. These
// take more memory than the lock, and only the node that proposed the entry has use for them.
type Draft struct {
	Applied
	grants []grant
}

// Finish completes the replies. It reads nothing of the machine, so any one goroutine may call it,
// at any later time.
func (d Draft) Finish() Applied {
	for _, g := range d.grants {
		if reply := &d.Replies[g.id.Offset]; reply.Type == command.ReplyMap { // not taken back
			*reply = g.reply()
		}
	}
	return d.Applied
}

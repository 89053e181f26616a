package fsm

import "github.com/coordd/coordd/fsm/command"

// grant holds the data of the reply to a new holder. Times are replicated time.
type grant struct {
	id            command.WaiterID
	acquire       acquireRecord
	now, deadline command.Instant
	began         int64 // of a job
}

// grantFields are the field names of a grant reply. All replies share them to save allocations.
var grantFields = texts([]string{
	"token", "remaining_ms", "now_ms", "deadline_ms", "waiter", "mode", "name", "names", "count",
	"until_ms", "waited_ms", "permits", "limit", "began_ms",
}).Elements

func (g *grant) reply() command.Reply {
	a := &g.acquire
	names := texts(a.names)
	values := [...]command.Reply{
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
		command.Integer(int64(a.since - a.asked)),
		command.Integer(max(1, int64(a.permits))),
		command.Integer(int64(a.limit)),
		command.Integer(g.began),
	}
	if a.job {
		return fields(grantFields, values[:]...)
	}
	return fields(grantFields[:len(values)-1], values[:len(values)-1]...)
}

// grantOf returns the grant reply for a holder.
func (s *reader) grantOf(id command.WaiterID, a acquireRecord) command.Reply {
	_, deadline, _ := s.endOf(a)
	var run runRecord
	if a.job {
		run, _ = s.runs.Get(id)
	}
	return (&grant{id, a, s.now, deadline, run.began}).reply()
}

// answerGrant returns the reply to the running acquire, which has just been granted. If the grant
// is the command's whole reply, it returns an empty map as a placeholder that Draft.Finish
// replaces.
func (e *effects) answerGrant(name string) command.Reply {
	s := e.m.state
	a, _ := s.acquires.Get(e.position)
	_, deadline, ended := s.endOf(a)
	if ended || e.inTransaction {
		return s.acquired(name, e.position)
	}
	e.m.entry.grants = append(e.m.entry.grants, grant{e.position, a, s.now, deadline, e.run.began})
	return command.Map()
}

// Draft is the result of an entry without the fields of the replies that grant native locks. These
// take more memory than the locks, and only the node that proposed the entry needs them.
type Draft struct {
	Applied
	grants []grant
}

// Finish completes the replies. It does not access the machine, so a single goroutine may call it
// at any later time.
func (d Draft) Finish() Applied {
	for i := range d.grants {
		g := &d.grants[i]
		if reply := &d.Replies[g.id.Offset]; reply.Type == command.ReplyMap { // not undone
			*reply = g.reply()
		}
	}
	return d.Applied
}

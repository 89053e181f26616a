package world

import (
	"fmt"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/test/jepsen-lite/check/grants"
)

// judgeGrants passes an entry to package grants. It must be called after followPool, which updates
// the pool's table.
func (r *record) judgeGrants(index uint64, commands []command.Command, applied fsm.Applied) {
	entry := grants.Entry{Index: index, NowMS: int64(applied.Now), Events: eventsOf(applied.Events)}
	for i, c := range commands {
		entry.Commands = append(entry.Commands, convertCommand(c, applied.Replies[i]))
	}
	for _, event := range applied.Events {
		if event.Type == fsm.EventPoolChanged {
			entry.Pools = []grants.PoolChange{{Pool: poolName, Partitions: r.poolTable()}}
		}
	}
	for _, violation := range r.grants.Enter(entry) {
		r.world.violate(rule(violation.Of), "%s", violation.Text)
	}
}

// poolTable returns the current partition owners, from the state machine that is never restarted.
func (r *record) poolTable() (table []grants.Assignment) {
	answers, _ := r.twin.Read(r.twin.Now(), []command.Op{command.PoolTable{Pool: poolName}})
	changes := value(answers[0], "changes").Elements
	const draining = 2
	for i := 0; i+3 < len(changes); i += 4 {
		table = append(table, grants.Assignment{
			Partition: int(changes[i].Integer), Owner: string(changes[i+1].Text),
			Token: changes[i+2].Integer, Draining: changes[i+3].Integer == draining,
		})
	}
	return table
}

func eventsOf(events []fsm.Event) []grants.Event {
	out := make([]grants.Event, len(events))
	for i, event := range events {
		out[i] = grants.Event{
			Type: event.Type.String(), Name: event.Name.Key, Database: int(event.Name.Database),
			Holder: event.Holder, Reason: event.Reason, Waiter: idOf(event.Waiter),
			Session: idOf(event.Session), Mode: event.Mode, Owner: event.Owner,
			DeadlineMS: int64(event.Deadline),
		}
		if event.Type == fsm.EventPoolChanged || event.Type == fsm.EventPoolWorker {
			out[i].Pool, out[i].Worker, out[i].Name = event.Name.Key, event.Holder, ""
		}
	}
	return out
}

func idOf(position command.Position) string {
	if position.IsZero() {
		return ""
	}
	return position.String()
}

// convertCommand converts a command and its reply for package grants.
func convertCommand(c command.Command, reply command.Reply) grants.Command {
	op, out := c.Op, grants.Command{Reply: replyOf(reply)}
	if !c.Request.IsZero() {
		out.Requests = append(out.Requests, fmt.Sprintf("%s/%d", c.Request.Session, c.Request.Number))
		out.Bound = idOf(c.Request.Session)
	}
	if numbered, ok := op.(command.Numbered); ok {
		op = numbered.Op
		out.Requests = append(out.Requests, fmt.Sprintf("%s #%d", numbered.By.Session, numbered.Number))
	}
	if part, ok := op.(command.PoolIfLatest); ok {
		op, out.Report = part.Op, int64(part.Number)
	}
	out.Kind = op.Kind().Word()
	switch op := op.(type) {
	case command.HoldAcquire:
		out.Names, out.Mode, out.Owner = op.Names, op.Mode.String(), op.Owner
		out.Permits, out.Limit = int(op.Permits), int(op.Limit)
		out.Session, out.Delay, out.AtLeast = idOf(op.By.Session), op.Delay, op.AtLeast
	case command.Outages:
		out.OutagesMS = op.TotalMilliseconds
	case command.ElectionTransfer:
		out.Names, out.Candidate = []string{op.Name}, idOf(op.Waiter)
	case command.Set:
		out.Names = []string{op.Name.Key}
		out.IfAbsent = op.Condition == command.IfAbsent && op.Name.Database == 0
	case command.SessionKeepAlive:
		out.Session = idOf(op.Session)
	case command.SessionRenew:
		out.Session = idOf(op.By.Session)
	default:
		convertPoolOp(&out, op)
	}
	if out.Session != "" {
		out.Bound = out.Session
	}
	return out
}

// convertPoolOp fills in the arguments of a pool command.
func convertPoolOp(out *grants.Command, op command.Op) {
	switch op := op.(type) {
	case command.PoolCreate:
		out.Pool, out.Partitions, out.Debounce = op.Pool, int(op.Partitions), op.Settings.Debounce
	case command.PoolJoin:
		out.Pool, out.Worker = op.Member.Pool, op.Member.Worker
		out.Session = idOf(op.Member.Session)
		out.Weight, out.Grace = int(op.Weight), op.Grace
	case command.PoolJoinStarting:
		convertPoolOp(out, command.PoolJoin(op))
	case command.PoolStarted:
		out.Pool, out.Worker = op.Member.Pool, op.Member.Worker
	case command.PoolCondition:
		out.Pool, out.Worker, out.Session = op.Member.Pool, op.Member.Worker, idOf(op.Member.Session)
		out.Report, out.Unhealthy = int64(op.Number), op.Unhealthy != ""
	case command.PoolPark:
		out.Pool, out.Partition = op.Pool, int(op.Partition)
	case command.PoolResume:
		out.Pool, out.Partition = op.Pool, int(op.Partition)
	case command.PoolLeave:
		out.Pool, out.Worker = op.Member.Pool, op.Member.Worker
	}
}

func replyOf(reply command.Reply) grants.Reply {
	out := grants.Reply{
		Again: reply.Type == command.ReplyAgain, Nil: reply.IsNil(), Number: reply.Integer,
		Waiter: text(reply, "waiter"), DeadlineMS: integer(reply, "deadline_ms"),
		Report: integer(reply, "report"),
	}
	if _, queued := reply.Lookup("queued"); queued {
		out.DeadlineMS = 0 // it is that of the wait
	}
	if reply.IsError() {
		out.Error = reply.Code.Prefix()
	}
	return out
}

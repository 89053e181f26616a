package native

import (
	"cmp"
	"context"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/inspection"
	"github.com/coordd/coordd/transport"
)

// Client is the listener's view of a client in a blocking call.
type Client interface {
	// Listen is called when a wait begins. From then on, a disconnect cancels the call's context. It
	// fails if the client has already disconnected.
	Listen() error
	// Gone stops listening and reports whether the client has disconnected.
	Gone() bool
}

// Wait is the blocking part of a call. Nothing else runs on its lane meanwhile.
type Wait interface {
	// Option returns the option that makes the call block: WAIT, TIMEOUT or BLOCK. It is empty for a
	// call that returns promptly.
	Option() string

	wait(ctx context.Context, s *Service, lane uint64, client Client) command.Reply
}

// Await runs w until it completes or times out, ctx ends, or the service stops. The reply is an
// error with CodeUnknownOutcome if the client has disconnected, or if the command may have run or
// may still run.
func (s *Service) Await(ctx context.Context, lane uint64, w Wait, client Client) command.Reply {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.killed, cancel)()
	return s.explainTimeout(w, w.wait(ctx, s, lane, client))
}

// errGone is the reply for a client that has disconnected.
func errGone() command.Reply {
	return command.Errorf(command.CodeUnknownOutcome, "the client has disconnected")
}

// await blocks until a waiter's outcome is known, ctx ends or the service stops.
func (s *Service) await(
	ctx context.Context,
	name string,
	waiter command.WaiterID,
) (command.Reply, error) {
	reply, err := s.awaitWaiter(ctx, name, waiter)
	return explainOutcome(name, reply), err
}

// awaitWaiter is await with the node's unchanged reply.
func (s *Service) awaitWaiter(
	ctx context.Context, name string, waiter command.WaiterID,
) (command.Reply, error) {
	s.waiting.Add(1)
	defer s.waiting.Add(-1)
	ctx, cancel := s.standing(ctx)
	defer cancel()
	return s.node.Await(ctx, name, waiter)
}

// Outcome blocks until a waiter's outcome is known. The waiter stays queued if ctx ends.
func (s *Service) Outcome(
	ctx context.Context,
	name string,
	waiter command.WaiterID,
) (command.Reply, error) {
	reply, err := s.node.Await(ctx, name, waiter)
	return explainOutcome(name, reply), err
}

// explainOutcome reports a wait that ended some time ago, for an unknown reason, as timed out.
func explainOutcome(name string, reply command.Reply) command.Reply {
	if reply.Code == command.CodeNotHeld {
		return errWaitEnded(name)
	}
	return reply
}

func errWaitEnded(name string) command.Reply {
	return command.Errorf(command.CodeWaitTimeout, "the wait for %q has ended without a grant", name)
}

// WaiterOf returns the waiter in the reply to an acquire that was queued.
func WaiterOf(reply command.Reply) (waiter command.WaiterID, waits bool) {
	_, waits = reply.Lookup("queued")
	id, _ := reply.Lookup("waiter")
	waiter, err := command.ParsePosition(string(id.Text))
	return waiter, waits && err == nil && !waiter.IsZero()
}

// Backoff between attempts to cancel a waiter.
const (
	minCancelBackoff = 20 * time.Millisecond
	maxCancelBackoff = time.Second
)

// Option implements Wait.
func (a *Awaited) Option() string { return "TIMEOUT" }

// wait blocks until the waiter's outcome is known. The waiter stays queued after a timeout.
func (a *Awaited) wait(
	ctx context.Context,
	s *Service,
	lane uint64,
	client Client,
) command.Reply {
	if client.Listen() != nil {
		return errGone()
	}
	waitCtx, cancel := context.WithTimeout(ctx, milliseconds(a.TimeoutMs))
	defer cancel()
	reply, err := s.await(waitCtx, a.Outcome.Name, a.Outcome.Waiter)
	switch gone := client.Gone(); {
	case gone:
		return errGone()
	case err == nil:
		return reply
	}
	return s.execute(ctx, lane, a.Outcome)
}

// Option implements Wait.
func (f *Following) Option() string {
	if f.BlockMs == 0 {
		return ""
	}
	return "BLOCK"
}

// wait returns a page of events.
func (f *Following) wait(ctx context.Context, s *Service, _ uint64, client Client) command.Reply {
	after := s.skipUnwanted(f.After, &f.Filter)
	if f.BlockMs > 0 {
		var end context.CancelFunc
		ctx, end = s.standing(ctx)
		defer end()
		if client.Listen() != nil {
			return errGone()
		}
		defer client.Gone()
	}
	blocking, cancel := context.WithTimeout(ctx, milliseconds(f.BlockMs))
	defer cancel()
	if err := s.checkPosition(ctx, blocking, f.After); err != nil {
		return Refusal(err)
	}
	if f.BlockMs > 0 {
		ctx = blocking
		after = s.pollFeed.awaitWanted(ctx, after, &f.Filter)
	}
	page, err := s.node.Events(ctx, after, f.Count, f.Filter.Wants, f.BlockMs > 0)
	if err != nil {
		return Refusal(err)
	}
	if refusal := s.CutOff(); refusal != nil && f.BlockMs > 0 && len(page.Events) == 0 {
		return *refusal
	}
	// A node that restarts from a snapshot refuses older positions, even if no event came since.
	if now := Now(page.Applied); len(page.Events) == 0 && now.Compare(page.Next) > 0 {
		page.Next = now
	}
	var clock inspection.Clock
	if s.recorder != nil && len(page.Events) > 0 {
		clock = s.recorder.Holds.Clock()
	}
	rows := make([]command.Reply, len(page.Events))
	for i := range page.Events {
		rows[i] = EventReply(cmp.Or(f.Filter.redact(&page.Events[i]), &page.Events[i]))
		setUnixTime(&rows[i], "at_unix_ms", clock, page.Events[i].At)
	}
	return command.Map(text("position"), text(page.Next.String()),
		text("events"), command.Array(rows...))
}

// EventReply encodes an event as a map.
func EventReply(event *transport.Event) command.Reply {
	id := func(p command.Position) command.Reply {
		if p.IsZero() {
			return text("")
		}
		return text(p.String())
	}
	reply := command.Map(
		text("position"), text(event.Position.String()),
		text("at_ms"), command.Integer(int64(event.At)),
		text("type"), text(event.Type.String()),
		text("name"), text(event.Name.Key),
		text("database"), command.Integer(int64(event.Name.Database)),
		text("token"), command.Integer(int64(event.Token)),
		text("waiter"), id(event.Waiter),
		text("mode"), text(event.Mode),
		text("session"), id(event.Session),
		text("owner"), text(event.Owner),
		text("holder"), text(event.Holder),
		text("reason"), text(event.Reason),
		text("actor"), text(event.Actor),
		text("why"), text(event.Why),
		text("meta"), command.Bulk(event.Metadata),
		text("until_ms"), command.Integer(int64(event.Deadline)),
	)
	if event.Type == fsm.EventPoolPartition {
		setField(&reply, "partition", command.Integer(int64(event.Partition)))
	}
	return reply
}

func text(s string) command.Reply { return command.Bulk([]byte(s)) }

func milliseconds(n int64) time.Duration { return time.Duration(n) * time.Millisecond }

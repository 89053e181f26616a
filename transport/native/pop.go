package native

import (
	"context"
	"time"

	"github.com/coordd/coordd/fsm/command"
)

// Pop blocks until one of several keys has an element, like BLPOP. Clients of one node are served
// in FIFO order; there is no order between nodes.
type Pop struct {
	Op      command.Op // removes an element, or replies nil if there is none
	Names   []command.Name
	Timeout time.Duration // 0 for none
}

// Option implements Wait.
func (*Pop) Option() string { return "TIMEOUT" }

func (p *Pop) wait(ctx context.Context, s *Service, lane uint64, client Client) command.Reply {
	waiter := s.popQueue.join(p.Names)
	defer s.popQueue.leave(waiter)
	reply := s.execute(s.killed, lane, p.Op)
	if !reply.IsNil() {
		return reply
	}
	if client.Listen() != nil {
		return errGone()
	}
	s.waiting.Add(1)
	defer s.waiting.Add(-1)
	reply = p.await(ctx, s, lane, waiter)
	if client.Gone() {
		return errGone()
	}
	return reply
}

func (p *Pop) await(
	ctx context.Context,
	s *Service,
	lane uint64,
	waiter *popWaiter,
) command.Reply {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.stopping, cancel)()
	var expired <-chan time.Time
	if p.Timeout > 0 {
		timer := time.NewTimer(p.Timeout)
		defer timer.Stop()
		expired = timer.C
	}
	for {
		select {
		case <-waiter.woken:
		case <-expired:
			return command.NilArray()
		case <-ctx.Done():
			return Refusal(errStopping())
		}
		// Keep waiting if the key has meanwhile changed its type or become a lock.
		reply := s.execute(s.killed, lane, p.Op)
		switch {
		case reply.IsNil(), reply.Code == command.CodeWrongType, reply.Code == command.CodeLocked:
		default:
			return reply
		}
	}
}

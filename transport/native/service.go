package native

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
)

// Service runs native commands on a node, for every door of it. Its methods may be called from any
// goroutine.
type Service struct {
	// Admin changes the cluster. Without it, that is refused. It is set before the first call.
	Admin transport.Admin
	// MaxStateBytes is how many bytes the state may have before commands that add to it are refused; 0
	// for any number. It is set before the first call.
	MaxStateBytes int64

	node     transport.Node
	logger   *slog.Logger
	accounts atomic.Pointer[accounts]
	setting  sync.Mutex // held while users are replaced
	waiting  atomic.Int64
	refusals refusals
	fullness fullness
	wakes    wakes
	ledger   *ledger
	hearing  hearing

	leaseRefusals leaseRefusals
	overQuota     atomic.Int64
	overQuotaTold atomic.Int64 // Unix time in s

	// stopping ends when the node is about to stop: who waits gives up. killed ends when nobody is
	// patient any more.
	stopping, killed context.Context
	stop, kill       context.CancelFunc

	mu      sync.Mutex
	closed  bool
	running sync.WaitGroup
}

// New makes the service of a node. Without users everybody is an operator.
func New(node transport.Node, users []User, logger *slog.Logger) *Service {
	s := &Service{node: node, logger: logger, ledger: newLedger()}
	s.wakes.service = s
	accounts := newAccounts(users, s.ledger, nil)
	s.setQuotas(users, accounts)
	s.accounts.Store(accounts)
	s.stopping, s.stop = context.WithCancel(context.Background())
	s.killed, s.kill = context.WithCancel(context.Background())
	return s
}

// Stop refuses new calls and ends those that wait for something.
func (s *Service) Stop() {
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	s.stop()
}

// Kill ends whatever still runs.
func (s *Service) Kill() { s.kill() }

// Wait returns when nothing runs any more. Stop must have been called.
func (s *Service) Wait() { s.running.Wait() }

// Stopping ends when Stop is called, and Killed when Kill is.
func (s *Service) Stopping() context.Context { return s.stopping }

// Killed ends when Kill is called.
func (s *Service) Killed() context.Context { return s.killed }

// Waiting is how many callers wait for a lock at present.
func (s *Service) Waiting() int64 { return s.waiting.Load() }

// enter notes that something runs; s.running.Done must follow. It is false after Stop.
func (s *Service) enter() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.closed {
		s.running.Add(1)
	}
	return !s.closed
}

// Caller is for whom a command runs.
type Caller struct {
	Account *Account
	Address net.Addr // from where, for what is kept about operators' acts
	// Ticket is that of the request, from Admit. The answer to a call that takes something ends it.
	Ticket *Ticket
}

// actor names the caller in what is kept about an act.
func (c Caller) actor() string {
	name := c.Account.Name + "@" + c.Address.String()
	return name[:min(len(name), command.MaxActorBytes)]
}

// Do carries out one command of a door whose requests have no order among each other. The arguments
// begin with the name of the command, in capitals. When ctx ends, the client has gone.
//
// The answer is an error with CodeUnknownOutcome when the command may have run or may run yet.
func (s *Service) Do(ctx context.Context, who Caller, argv [][]byte) command.Reply {
	reply := s.do(ctx, who, argv)
	if reply.IsError() {
		s.reportNative(who, argv, reply)
	}
	return reply
}

func (s *Service) do(ctx context.Context, who Caller, argv [][]byte) command.Reply {
	if !s.enter() {
		return Refusal(errStopping())
	}
	defer s.running.Done()
	call, refusal := s.Read(string(argv[0]), who, 0, argv)
	if refusal != nil {
		return *refusal
	}
	lane := s.node.OpenLane()
	if call.Wait != nil {
		ctx, cancel := who.Account.Context(ctx)
		defer cancel()
		reply := s.Await(ctx, lane, call.Wait, request{ctx})
		if who.Account.Gone() {
			return command.Errorf(command.CodeUnknownOutcome,
				"the request ended because its user was removed or its permissions changed")
		}
		return reply
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.killed, cancel)()
	return call.Answered(s.execute(ctx, lane, call.Op))
}

// execute has the node run one op. An error with CodeUnknownOutcome leaves its fate open.
func (s *Service) execute(ctx context.Context, lane uint64, op command.Op) command.Reply {
	replies, err := s.node.Execute(ctx, lane, []command.Op{op})
	if len(replies) == 0 {
		return Refusal(err)
	}
	return replies[0]
}

// request is a client that has asked for one thing alone: it has gone when its request ends.
type request struct{ ctx context.Context }

// Listen implements Client.
func (r request) Listen() error { return r.ctx.Err() }

// Gone implements Client.
func (r request) Gone() bool { return r.ctx.Err() != nil }

func errStopping() error {
	return transport.Errorf(command.CodeShuttingDown, "this node is stopping; another one serves")
}

// CodeOf is the code of a node's error. An error without one says nothing of the command's fate.
func CodeOf(err error) command.Code {
	if code := transport.CodeOf(err); code != command.CodeNone {
		return code
	}
	return command.CodeUnknownOutcome
}

// Refusal words the error of a node that gave a command no reply.
func Refusal(err error) command.Reply {
	code := CodeOf(err)
	told, _ := errors.AsType[*transport.Error](err)
	switch {
	case err == nil:
		return command.Errorf(code, "the node gave no reply")
	case code == command.CodeNoLeader && !told.ForClients:
		return command.Errorf(code, "coordd has no leader; retry")
	}
	return command.Reply{Type: command.ReplyError, Code: code, Text: []byte(err.Error())}
}

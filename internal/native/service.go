package native

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/inspection"
	"github.com/coordd/coordd/transport"
)

// Service runs native commands on a node for all of its listeners. It is safe for concurrent use.
type Service struct {
	// Admin changes the cluster; if it is nil, such commands fail. Set it before the first call.
	Admin transport.Admin
	// MaxStateBytes is the state size at which commands that add to it are refused; 0 means no limit.
	// Set it before the first call.
	MaxStateBytes int64

	node         transport.Node
	logger       *slog.Logger
	accounts     atomic.Pointer[accounts]
	setting      sync.Mutex // held while users are replaced
	waiting      atomic.Int64
	authFailures authFailures
	stateLimit   stateLimit
	ledger       *ledger
	changes      changeListeners
	tableReads   tableReads
	feeds        sync.Map // the keys are the results of NewFeed
	pollFeed     *Feed

	// Optional interfaces of node; nil where it lacks them.
	sized         transport.Sized
	memoryLimited transport.MemoryLimited
	surveyor      transport.Surveyor
	activity      transport.Active
	changer       transport.Changer
	userKeeper    transport.UserKeeper
	connector     transport.Connector
	inspector     inspection.Node
	recorder      *inspection.Recorder

	scanning chan struct{} // held during a scan of all names

	leaseRefusals   leaseRefusals
	overQuota       atomic.Int64
	overQuotaLogged atomic.Int64 // Unix time in s

	// stopping is cancelled when shutdown begins, which ends blocking calls. killed is cancelled when
	// the grace period is over.
	stopping, killed context.Context
	stop, kill       context.CancelFunc

	mu      sync.Mutex
	closed  bool
	running sync.WaitGroup
}

// New returns the service of a node. Without users, every client is an operator.
func New(node transport.Node, users []User, logger *slog.Logger) *Service {
	s := &Service{node: node, logger: logger, ledger: newLedger()}
	s.sized, _ = node.(transport.Sized)
	s.memoryLimited, _ = node.(transport.MemoryLimited)
	s.surveyor, _ = node.(transport.Surveyor)
	s.activity, _ = node.(transport.Active)
	s.changer, _ = node.(transport.Changer)
	s.connector, _ = node.(transport.Connector)
	s.userKeeper, _ = node.(transport.UserKeeper)
	if syncer, ok := node.(transport.Syncer); ok {
		s.ledger.sync = syncer.Sync
	}
	s.pollFeed = s.newPollFeed()
	s.SetUsers(users)
	s.inspect()
	s.stopping, s.stop = context.WithCancel(context.Background())
	s.killed, s.kill = context.WithCancel(context.Background())
	return s
}

// Stop refuses new calls and ends blocking ones.
func (s *Service) Stop() {
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	s.stop()
}

// Kill cancels all calls that are still running.
func (s *Service) Kill() { s.kill() }

// Wait blocks until all calls and goroutines have finished. Call Stop first.
func (s *Service) Wait() { s.running.Wait() }

// Stopping returns a context that Stop cancels.
func (s *Service) Stopping() context.Context { return s.stopping }

// Killed returns a context that Kill cancels.
func (s *Service) Killed() context.Context { return s.killed }

// Waiting returns the number of callers that are blocked in a wait.
func (s *Service) Waiting() int64 { return s.waiting.Load() }

// enter registers running work, which must call s.running.Done. It returns false after Stop.
func (s *Service) enter() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.closed {
		s.running.Add(1)
	}
	return !s.closed
}

// Caller identifies the client of a command.
type Caller struct {
	Account *Account
	Address net.Addr // recorded with operator actions
	// Ticket is the request's ticket from Admit. The reply to a call that acquires something ends it.
	Ticket *Ticket
	// Client is recorded as the origin of sessions and holds. If it is nil, the origin consists of
	// Account, Address and Agent, which is the client's library.
	Client *inspection.Client
	Agent  string
	// Pipeline is nil for a request that arrived by itself.
	Pipeline *Pipeline
	// RetriesByOwner makes an acquire with an owner continue that owner's earlier attempt, even
	// without a session. It is set for HTTP requests, and is valid only with Do.
	RetriesByOwner bool
}

// actor identifies the caller in logs and lock histories.
func (c Caller) actor() string {
	name := c.Account.Name + "@" + c.Address.String()
	return name[:min(len(name), command.MaxActorBytes)]
}

// Do runs one command for a listener whose requests are unordered. argv begins with the upper-case
// command name. Cancelling ctx means that the client has disconnected.
//
// The reply is an error with CodeUnknownOutcome if the command may have run or may still run.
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
	if s.isAttemptOutdated(ctx, lane, call) {
		return errGone()
	}
	if call.Wait != nil {
		ctx, cancel := who.Account.Context(ctx)
		defer cancel()
		reply := s.Await(ctx, lane, call.Wait, contextClient{ctx})
		if who.Account.Gone() {
			return command.Errorf(command.CodeUnknownOutcome,
				"the request ended because its user was removed or its permissions changed")
		}
		return reply
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.killed, cancel)()
	reply := s.execute(ctx, lane, call.Op)
	s.Observe(who, call.Op, &reply)
	return call.Answered(reply)
}

// execute runs one op on the node. After an error with CodeUnknownOutcome it may have been applied.
func (s *Service) execute(ctx context.Context, lane uint64, op command.Op) command.Reply {
	replies, err := s.node.Execute(ctx, lane, []command.Op{op})
	if len(replies) == 0 {
		return Refusal(err)
	}
	return replies[0]
}

// contextClient is a client with a single request, which has disconnected when its context ends.
type contextClient struct{ ctx context.Context }

// Listen implements Client.
func (r contextClient) Listen() error { return r.ctx.Err() }

// Gone implements Client.
func (r contextClient) Gone() bool { return r.ctx.Err() != nil }

func errStopping() error {
	return transport.Errorf(command.CodeShuttingDown, "this node is stopping; use another node")
}

// CodeOf returns the code of a node's error, or CodeUnknownOutcome if it has none.
func CodeOf(err error) command.Code {
	if code := transport.CodeOf(err); code != command.CodeNone {
		return code
	}
	return command.CodeUnknownOutcome
}

// Refusal converts the error of a command that got no reply from the node into an error reply.
func Refusal(err error) command.Reply {
	code := CodeOf(err)
	nodeErr, _ := errors.AsType[*transport.Error](err)
	switch {
	case err == nil:
		return command.Errorf(code, "the node gave no reply")
	case code == command.CodeNoLeader && !nodeErr.ForClients:
		return command.Errorf(code, "coordd has no leader; retry")
	}
	return command.Reply{Type: command.ReplyError, Code: code, Text: []byte(err.Error())}
}

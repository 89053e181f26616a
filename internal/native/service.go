package native

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/access"
	"github.com/coordd/coordd/internal/inspection"
	"github.com/coordd/coordd/transport"
)

// Config configures a Service.
type Config struct {
	Node  transport.Node
	Admin transport.Admin
	// Catalog lists the commands that the rules of users can name.
	Catalog access.Catalog
	// Users are the node's own users. For a name that the log also defines, the log counts. Without
	// any user, every client is an operator.
	Users []access.User
	// MaxStateBytes is the size of a snapshot at which commands that add to the state are refused; 0
	// means no limit.
	MaxStateBytes int64
	Logger        *slog.Logger // nil means slog.Default()
}

// Service runs native commands on a node for all of its listeners. It is safe for concurrent use.
type Service struct {
	node          transport.Node
	admin         transport.Admin
	catalog       access.Catalog
	maxStateBytes int64
	logger        *slog.Logger
	accounts      atomic.Pointer[accounts]
	users         serviceUsers
	waiting       atomic.Int64
	authFailures  authFailures
	stateLimit    stateLimit
	ledger        *ledger
	changes       changeListeners
	tableReads    tableReads
	assignments   assignmentTrackers
	feeds         sync.Map // the keys are the results of NewFeed
	pollFeed      *Feed
	inspector     inspection.Node
	recorder      *inspection.Recorder

	hasEarlyMarks atomic.Bool // see checkEarlyMarks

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

// New returns the service of a node. It fails if a user is invalid, and then names every fault.
func New(config Config) (*Service, error) {
	if err := config.Catalog.CheckUsers(config.Users); err != nil {
		return nil, err
	}
	s := &Service{
		node: config.Node, admin: config.Admin, catalog: config.Catalog,
		maxStateBytes: config.MaxStateBytes, logger: cmp.Or(config.Logger, slog.Default()),
		ledger: newLedger(),
	}
	s.ledger.sync = s.node.Sync
	s.stopping, s.stop = context.WithCancel(context.Background())
	s.killed, s.kill = context.WithCancel(context.Background())
	s.pollFeed = s.newPollFeed()
	s.watchUsers(config.Users)
	s.inspect()
	return s, nil
}

// Node returns Config.Node.
func (s *Service) Node() transport.Node { return s.node }

// Admin returns Config.Admin.
func (s *Service) Admin() transport.Admin { return s.admin }

// MaxStateBytes returns Config.MaxStateBytes.
func (s *Service) MaxStateBytes() int64 { return s.maxStateBytes }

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

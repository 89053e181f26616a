package pubsub

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
)

// Subscriber is a client connection. Its methods are called from any goroutine while the Service
// holds a lock, so they must not block or call the Service.
type Subscriber interface {
	// Deliver pushes a message.
	Deliver(Message)
	// Invalidate pushes an invalidation of keys, or of the whole cache if there are none. A nonzero
	// redirect is the ID of the client that receives it; the result is false if that client is gone.
	Invalidate(redirect int64, keys []string) bool
	// ClientKey returns a key as the client names it, and false if the client cannot see the key.
	ClientKey(key string) (string, bool)
	// Disconnect closes the connection.
	Disconnect()
}

// Config connects a Service to its node and its server.
type Config struct {
	Node transport.Node
	// WatchChanges works like [transport.Node.TellChanges]. It is nil if the node does not report
	// changes, which disables tracking and keyspace events.
	WatchChanges func(func(node command.SessionID, events []fsm.Event))
	// KeyEvents returns the Redis events of a change, separated by spaces. The first letter of each
	// is its class.
	KeyEvents func(*fsm.Event) string
	// EventClasses returns the letters that notify-keyspace-events enables.
	EventClasses func() string
	// Connected works like [transport.Node.Connected].
	Connected func() context.Context
	// Channel returns the name that subscribers know for the channel of a published message.
	Channel func(published string) string

	Stopping context.Context // ends the goroutines of the Service
	Go       func(func())    // starts one of them
	Logger   *slog.Logger
}

// Service is the state of all subscribers and tracking clients. It is safe for concurrent use.
type Service struct {
	config    Config
	changes   changeQueue
	tracking  trackingTable
	keyEvents atomic.Bool // a subscription may match keyspace events; written with mu held

	mu          sync.Mutex
	subscribers [kinds]map[string]map[Subscriber]bool // by channel or pattern
	patterns    patternIndex                          // the keys of subscribers[Pattern]
	keyTopics   int                                   // names that may match keyspace events
	stopReader  context.CancelFunc                    // nil without subscribers
	watched     context.Context                       // see watchConnectivity
}

// New returns a Service without subscribers.
func New(config Config) *Service {
	s := &Service{config: config, patterns: newPatternIndex()}
	s.changes.ready = make(chan struct{}, 1)
	s.tracking.trackers = map[Subscriber]*Tracker{}
	s.tracking.readers = map[string][]*trackedKey{}
	s.tracking.prefixes = map[string]map[*Tracker]bool{}
	for kind := range s.subscribers {
		s.subscribers[kind] = map[string]map[Subscriber]bool{}
	}
	return s
}

// start runs a goroutine until the returned function is called or the server stops.
func (s *Service) start(run func(context.Context)) context.CancelFunc {
	ctx, cancel := context.WithCancel(s.config.Stopping)
	s.config.Go(func() { run(ctx) })
	return cancel
}

// setMember adds a member to the set of a name, or removes it. No set is left empty.
func setMember[M comparable](sets map[string]map[M]bool, name string, member M, present bool) {
	switch {
	case present && sets[name] == nil:
		sets[name] = map[M]bool{member: true}
	case present:
		sets[name][member] = true
	default:
		delete(sets[name], member)
		if len(sets[name]) == 0 {
			delete(sets, name)
		}
	}
}

package conn

import (
	"errors"
	"sync"

	"github.com/coordd/coordd/transport/resp/wire"
)

// maxEarly limits the pushes of one connection that have overtaken the replies that announce them.
const maxEarly = 4 * MaxInFlight

var errEarly = errors.New("the node pushed more results than were requested")

// pendingSet matches pushes with the replies that announce them. A push may come before its reply,
// so one that is not expected is kept as long as such a reply is outstanding.
type pendingSet struct {
	mu       sync.Mutex
	expected map[string]*Pending   // by key
	early    map[string]wire.Value // by key
	asking   int                   // calls in progress whose reply may announce a push
}

// Pending is a result that a reply has announced, and that the node will push on that connection.
type Pending struct {
	On     *Conn
	Key    string          // from [Call.PushKey]
	Result chan wire.Value // receives at most one value
}

func (p *pendingSet) begin() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.asking++
}

func (p *pendingSet) end() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.endLocked()
}

func (p *pendingSet) endLocked() {
	if p.asking--; p.asking == 0 {
		clear(p.early)
	}
}

// settle is called by the reader with the answer, so that no push that comes after it is missed. It
// returns nil if key is empty.
func (p *pendingSet) settle(on *Conn, key string) *Pending {
	p.mu.Lock()
	defer p.mu.Unlock()
	defer p.endLocked()
	if key == "" {
		return nil
	}
	pending := &Pending{On: on, Key: key, Result: make(chan wire.Value, 1)}
	if result, came := p.early[key]; came {
		delete(p.early, key)
		pending.Result <- result
		return pending
	}
	if p.expected == nil {
		p.expected = map[string]*Pending{}
	}
	p.expected[key] = pending
	return pending
}

// Deliver passes a pushed result to the [Pending] with that key. Only a [PushHandler] may call it,
// and must return its error.
func (c *Conn) Deliver(key string, result wire.Value) error {
	p := &c.pending
	p.mu.Lock()
	defer p.mu.Unlock()
	if asked, found := p.expected[key]; found {
		delete(p.expected, key)
		asked.Result <- result
		return nil
	}
	if p.asking == 0 {
		return nil // it was given up
	}
	if p.early == nil {
		p.early = map[string]wire.Value{}
	}
	p.early[key] = result
	if len(p.early) > maxEarly {
		return errEarly // every wait goes on over the next connection
	}
	return nil
}

// Forget discards the result if it has not arrived.
func (p *Pending) Forget() {
	p.On.pending.mu.Lock()
	defer p.On.pending.mu.Unlock()
	if p.On.pending.expected[p.Key] == p {
		delete(p.On.pending.expected, p.Key)
	}
}

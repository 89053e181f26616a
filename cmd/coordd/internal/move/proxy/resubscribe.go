package proxy

import (
	"bytes"
	"errors"
	"maps"
	"strings"

	"github.com/coordd/coordd/internal/syncutil"
	"github.com/coordd/coordd/transport/resp/wire"
)

// subscriberCommands has what libraries send on a connection that only subscribes: the handshake,
// health checks and subscriptions.
var subscriberCommands = map[string]bool{
	"auth": true, "hello": true, "select": true, "client": true, "readonly": true, "info": true,
	"ping": true, "echo": true, "reset": true, "quit": true,
	"subscribe": true, "psubscribe": true, "ssubscribe": true,
	"unsubscribe": true, "punsubscribe": true, "sunsubscribe": true,
}

// onlySubscribes reports whether closing the connection would interrupt nothing but subscriptions.
// It also looks at the requests behind the current one, because a library that has reconnected
// subscribes before it sends anything else.
func (c *connection) onlySubscribes() bool {
	if c.servesOthers {
		return false
	}
	waiting := wire.NewRequests(bytes.NewReader(c.requests.Unparsed()), requestLimits)
	for {
		argv, err := waiting.Next()
		switch {
		case errors.Is(err, wire.ErrIncomplete):
			if waiting.Fill() != nil {
				return !waiting.Partial()
			}
		case err != nil || !subscriberCommands[strings.ToLower(string(argv[0]))]:
			return false
		}
	}
}

// maxMissed limits the missed subscriptions that a connection remembers by name. A client that has
// missed more is closed even if it subscribes to all of them again.
const maxMissed = 1000

// otherMissed stands for the subscriptions beyond maxMissed. No command has its family.
var otherMissed = subscription{family: "other"}

// noteMissed records the names of a request that gets LOADING. They include channels that are not
// moved, because the request fails as a whole.
func (s *subscriptions) noteMissed(family string, names [][]byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.missed == nil {
		s.missed = map[subscription]bool{}
	}
	for _, name := range names {
		switch each := (subscription{family, string(name)}); {
		case s.missed[each] || s.confirmed[family][each.name]:
		case len(s.missed) < maxMissed:
			s.missed[each] = true
		default:
			s.missed[otherMissed] = true
		}
	}
}

// forgetMissed is called for each request to subscribe or unsubscribe that goes to Redis.
func (s *subscriptions) forgetMissed(family string, names [][]byte, removes bool) {
	if removes && len(names) == 0 {
		maps.DeleteFunc(s.missed, func(each subscription, _ bool) bool { return each.family == family })
	}
	for _, name := range names {
		delete(s.missed, subscription{family, string(name)})
	}
}

// closeForResubscription returns an error, after all outstanding replies, if the client has missed
// a subscription that would succeed now. Libraries subscribe again after they have reconnected, but
// not after an error. An earlier close would interrupt the client's other commands in vain.
func (c *connection) closeForResubscription() error {
	if s := &c.subscriptions; len(s.missed) == 0 || s.mirror.isProbing() {
		return nil
	}
	// Lettuce would run the rest of a transaction on its next connection, without MULTI or WATCH.
	if c.tx != nil || c.watch.moved != nil || c.watch.others.used() {
		return nil
	}
	_ = c.drain() // the connection closes anyway
	return errStopping
}

// startProbe makes the mirror try a subscription until coordd confirms it or refuses it
// permanently. The mirror then wakes the client's goroutine.
func (m *mirror) startProbe(s subscription) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.probe = &s
	syncutil.Signal(m.wake)
}

func (m *mirror) isProbing() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.probe != nil
}

// probeIsDue is false while the proxy has no permit. The client's next attempt would then get
// LOADING without waiting for coordd, and it would reconnect in a loop. The caller holds m.mu.
func (m *mirror) probeIsDue() bool {
	_, waiting := m.c.proxy.gate.state()
	return m.probe != nil && waiting == ""
}

// endProbe is called with m.mu held when coordd has given a final answer.
func (m *mirror) endProbe() {
	if m.probeIsDue() {
		m.probe = nil
		syncutil.Signal(m.wake) // to unsubscribe, because coordd counts the probe as a subscriber
		m.c.wake()
	}
}

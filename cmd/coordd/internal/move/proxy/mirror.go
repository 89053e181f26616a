package proxy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/coordd/coordd/cmd/coordd/internal/move"
	"github.com/coordd/coordd/internal/syncutil"
	"github.com/coordd/coordd/transport/resp/wire"
)

// mirror keeps a client's subscriptions in coordd, on a connection of its own that it reopens.
type mirror struct {
	c    *connection
	wake chan struct{}

	mu sync.Mutex
	// wanted says of each subscription whether it matches moved channels only.
	wanted map[subscription]bool
	probe  *subscription // see startProbe; nil for none
	// The state of the present connection.
	sent     map[subscription]bool
	awaited  []mirrorRequest // without a reply
	failures map[subscription]string
	refused  string        // why coordd has refused the login, or ""
	changed  chan struct{} // closed and replaced when a reply has arrived
}

// mirrorRequest is a command on the connection of a mirror.
type mirrorRequest struct {
	verb string // "subscribe", "probe", "unsubscribe" or "ping"
	subscription
}

// mirror returns the connection's mirror, which it starts at the first call.
func (c *connection) mirror() *mirror {
	if c.subscriptions.mirror != nil {
		return c.subscriptions.mirror
	}
	m := &mirror{
		c: c, wake: make(chan struct{}, 1), changed: make(chan struct{}),
		wanted: map[subscription]bool{}, sent: map[subscription]bool{},
		failures: map[subscription]string{},
	}
	c.subscriptions.mirror = m
	p, server := c.proxy, c.coorddServer()
	c.helpers.Go(func() {
		for ; c.ctx.Err() == nil; syncutil.Sleep(c.ctx, retryInterval) {
			server.Password = cmp.Or(p.CoorddPassword.Get(), server.Password)
			conn, node, err := p.dialNode(c.ctx, server, wire.RESP3, p.table.Load())
			m.dialed(err)
			if err != nil {
				syncutil.Sleep(c.ctx, pollInterval/2)
				continue
			}
			m.serve(conn)
			if c.ctx.Err() == nil {
				node.avoid()
				m.disconnected()
			}
		}
	})
	return m
}

func (m *mirror) dialed(err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.refused = ""
	if move.Refused(err) {
		m.refused = string(userRefused(err))
		m.endProbe()
		close(m.changed)
		m.changed = make(chan struct{})
	}
}

// add returns the subscriptions that are new.
func (m *mirror) add(subscriptions []subscription, movedOnly bool) map[subscription]bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	added := map[subscription]bool{}
	for _, s := range subscriptions {
		if _, known := m.wanted[s]; !known {
			m.wanted[s], added[s] = movedOnly, true
		}
	}
	syncutil.Signal(m.wake)
	return added
}

// remove ends the matching subscriptions. m may be nil.
func (m *mirror) remove(matches func(subscription) bool) {
	if m == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.wanted, func(s subscription, _ bool) bool { return matches(s) })
	syncutil.Signal(m.wake)
}

// removeNames is remove for a list.
func (m *mirror) removeNames(family string, names [][]byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, name := range names {
		delete(m.wanted, subscription{family, string(name)})
	}
	syncutil.Signal(m.wake)
}

// progress reports whether coordd has answered the subscriptions, and its error if it has refused
// one. changed is closed when that may have changed.
func (m *mirror) progress(
	subscriptions []subscription,
) (changed <-chan struct{}, answered bool, failure string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.refused != "" {
		return m.changed, true, m.refused
	}
	outstanding := map[subscription]bool{}
	for _, request := range m.awaited {
		outstanding[request.subscription] = true
	}
	for _, s := range subscriptions {
		if !m.sent[s] || outstanding[s] {
			return m.changed, false, ""
		}
		if text := m.failures[s]; text != "" && (failure == "" || refusal(failure).isTemporary()) {
			failure = text
		}
	}
	return m.changed, true, failure
}

// disconnected closes a client that may have missed a message, as coordd itself would. That
// holds also while Redis serves, because a switch may come before the mirror is back.
func (m *mirror) disconnected() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for s := range m.sent {
		if m.wanted[s] {
			m.c.cancel()
		}
	}
	clear(m.sent)
	clear(m.failures)
	m.awaited = nil
}

// serve returns when the connection has failed or the client has gone.
func (m *mirror) serve(conn *move.Conn) {
	ctx, cancel := context.WithCancel(m.c.ctx)
	context.AfterFunc(ctx, func() { conn.Close() })
	var reader sync.WaitGroup
	defer reader.Wait()
	defer cancel()
	reader.Go(func() {
		defer cancel()
		for {
			_ = conn.SetReadDeadline(time.Now().Add(pollInterval + coorddTimeout))
			value, err := conn.Replies.Read()
			if err != nil {
				return
			}
			if err := m.receive(value); errors.Is(err, errCutOff) {
				return
			} else if err != nil {
				m.c.cancel()
			}
		}
	})
	for ping := false; ctx.Err() == nil; {
		var permitted <-chan struct{} // messages flow from then on, so the probe must not wait longer
		if m.isProbing() {
			permitted = m.c.proxy.gate.nextOpening()
		}
		if _, err := conn.Write(m.requests(ping)); err != nil {
			return
		}
		select {
		case <-m.wake:
			ping = false
		case <-permitted:
			ping = false
		case <-time.After(pollInterval):
			ping = true
		case <-ctx.Done():
		}
	}
}

// requests returns the commands that make the connection's subscriptions the wanted ones. Each has
// exactly one reply.
func (m *mirror) requests(ping bool) (requests []byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for s := range m.sent {
		if _, wanted := m.wanted[s]; !wanted {
			delete(m.sent, s)
			m.awaited = append(m.awaited, mirrorRequest{"unsubscribe", s})
			requests = wire.AppendRequest(requests, s.family+"unsubscribe", s.name)
		}
	}
	for s := range m.wanted {
		if !m.sent[s] || ping && m.failures[s] != "" {
			m.sent[s] = true
			m.awaited = append(m.awaited, mirrorRequest{"subscribe", s})
			requests = wire.AppendRequest(requests, s.family+"subscribe", s.name)
		}
	}
	if s := m.probe; m.probeIsDue() {
		m.sent[*s] = true // the next call unsubscribes, unless it is wanted
		m.awaited = append(m.awaited, mirrorRequest{"probe", *s})
		requests = wire.AppendRequest(requests, s.family+"subscribe", s.name)
	}
	if ping || len(requests) == 0 {
		m.awaited = append(m.awaited, mirrorRequest{verb: "ping"})
		requests = wire.AppendRequest(requests, "PING")
	}
	return requests
}

var errCutOff = errors.New("the node does not get the cluster's messages")

func (m *mirror) receive(value wire.Value) error {
	if parts := value.Elements; value.Type == wire.Push && len(parts) >= 3 {
		if family, isMessage := strings.CutSuffix(string(parts[0].Text), "message"); isMessage {
			if channel := parts[len(parts)-2].Text; !m.c.proxy.table.Load().Covers(channel) {
				return nil
			}
			return m.c.forward(subscription{family, string(parts[1].Text)}, value)
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.awaited) == 0 {
		return nil
	}
	verb, s, refused := m.awaited[0].verb, m.awaited[0].subscription, value.Type == wire.Error
	if verb == "probe" && (!refused || !refusal(value.Text).isTemporary()) {
		m.endProbe()
	}
	switch {
	case verb == "ping": // any other refusal shows that the node is alive
		if refused && wire.ReplyError(value.Text).Code() == "LOADING" {
			return errCutOff
		}
	case verb == "unsubscribe":
		delete(m.failures, s)
		if refused {
			m.sent[s] = true // the next PING comes with another try
		}
	case refused:
		m.failures[s] = string(value.Text)
		if move.Refused(value.Err()) && m.wanted[s] {
			m.c.proxy.found(move.Unsupported, "channel "+move.PrefixOf(s.name),
				fmt.Sprintf("coordd refuses a subscription to %.60q: %s", s.name, value.Text))
		}
	case m.failures[s] != "":
		delete(m.failures, s)
		if m.wanted[s] {
			m.c.proxy.observed.resolved(move.Unsupported, "channel "+move.PrefixOf(s.name))
		}
	}
	m.awaited = m.awaited[1:]
	close(m.changed)
	m.changed = make(chan struct{})
	return nil
}

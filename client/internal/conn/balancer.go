package conn

import (
	"context"
	"time"

	"github.com/coordd/coordd/internal/syncutil"
)

// A reconnect does one handshake at a time, unless the caller is about to run out of time.
//
// An address may be a balancer that keeps sending connections to a silent node, and parallel
// handshakes get past that node. But a client cannot tell a silent node from a paused or overloaded
// cluster, where they take CPU time from the keepalives. So they start as late as possible.
const (
	// NodeListSize is the number of addresses from which the program is taken to list the nodes.
	// The next address is then another node, and parallel handshakes would only add load.
	NodeListSize = 3
	// MaxExtraDials leaves a chance of 1 in 6,561 that all reach the same one of three nodes.
	MaxExtraDials = 7
	// The delays between handshakes shrink, so that all start within about a second.
	firstExtraDialDelay = 300 * time.Millisecond
	minExtraDialDelay   = 100 * time.Millisecond
)

// AllowExtraDials lets reconnects start up to [MaxExtraDials] parallel handshakes in all, and as
// many to get past a node without a leader.
func (m *Manager) AllowExtraDials() {
	m.extraDials.Store(MaxExtraDials)
	m.searchDials.Store(MaxExtraDials)
}

// CancelExtraDials undoes AllowExtraDials.
func (m *Manager) CancelExtraDials() {
	m.extraDials.Store(0)
	m.searchDials.Store(0)
}

// dialShared takes the standby connection, or tries each address in turn. While no handshake has
// succeeded, it starts up to extraDials more. If all fail, it returns the error of the sequential
// attempts.
func (m *Manager) dialShared(ctx context.Context) (*Conn, error) {
	if standby := m.silence.takeStandby(); standby != nil {
		m.endpoints.targets.Choose(standby.endpoint)
		return standby, nil
	}
	if !m.endpoints.connected.Load() || m.endpoints.targets.Len() >= NodeListSize {
		return m.endpoints.connect(ctx, m.config.Pushed)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type result struct {
		opened *Conn
		err    error
		extra  bool
	}
	results := make(chan result)
	attempt := func(extra bool) {
		connect := m.endpoints.connect
		if extra {
			connect = m.endpoints.connectNext
		}
		opened, err := connect(ctx, m.config.Pushed)
		select {
		case results <- result{opened, err, extra}:
		case <-ctx.Done():
			if err == nil {
				opened.Close()
			}
		}
	}
	if !m.config.Go(func() { attempt(false) }) {
		return nil, context.Cause(m.ctx)
	}
	var failure error
	for running, delay := 1, firstExtraDialDelay; ; delay = max(delay*2/3, minExtraDialDelay) {
		select {
		case r := <-results:
			if r.err == nil {
				m.endpoints.targets.Choose(r.opened.endpoint)
				return r.opened, nil
			}
			if !r.extra {
				failure = r.err
			}
			running--
			if running == 0 {
				return nil, failure
			}
		case <-time.After(delay):
			if m.extraDials.Add(-1) >= 0 && m.config.Go(func() { attempt(true) }) {
				running++
			}
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// mayBeCutOff reports whether a new connection has led back to the node that the client has just
// left, and that node has no leader. Reaching a different node without one suggests an election, so
// it starts no search. Neither does a list of nodes, whose next address is another node anyway.
func (m *Manager) mayBeCutOff(left, established *Conn) bool {
	node := established.node
	return left != nil && left.node.id == node.id && node.hasPeers && node.leader == "" &&
		m.endpoints.targets.Len() < NodeListSize
}

// seekNodeWithLeader moves to another node if that has a leader, because a node that is cut off
// completes handshakes for some seconds. The shared connection stays in use meanwhile: if its node
// only waits for an election, the search must not delay a request. It goes on past other
// nodes without a leader, and ends when no handshake of [Manager.AllowExtraDials] is left.
func (m *Manager) seekNodeWithLeader(from *Conn) {
	for syncutil.Sleep(m.ctx, minExtraDialDelay) && from.Alive() && m.searchDials.Add(-1) >= 0 {
		to, err := m.endpoints.connectNext(m.ctx, m.config.Pushed)
		if err != nil {
			continue
		}
		if to.node.ready && to.node.leader != "" && to.node.id != from.node.id && m.move(from, to) {
			return
		}
		to.Close()
	}
}

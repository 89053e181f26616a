package conn

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/coordd/coordd/internal/dial"
)

// Manager opens all connections of one client. It keeps one of them for all callers to share, and
// decides which node that leads to. All methods may be called from any goroutine.
type Manager struct {
	ctx       context.Context // its cause is the error of calls after the client's end
	config    Config
	endpoints endpoints
	silence   silenceWatcher

	extraDials  atomic.Int64  // parallel handshakes that dialShared may still start, if positive
	searchDials atomic.Int64  // likewise for seekNodeWithLeader, which must not use up the others
	dialing     chan struct{} // has an element while no goroutine opens the shared connection

	mu         sync.Mutex
	shared     *Conn           // nil until the first, and after it was given up
	left       *Conn           // the one before it; nil before the first
	past       []*Conn         // those that were given up, and may still receive replies
	cluster    context.Context // see ClusterContext
	endCluster context.CancelFunc
}

// NewManager returns a Manager that has not connected yet. It works until ctx ends, after which
// Close must be called.
func NewManager(ctx context.Context, config Config) *Manager {
	m := &Manager{ctx: ctx, config: config, dialing: make(chan struct{}, 1)}
	m.endpoints.config, m.endpoints.pin.moved = &m.config, m.leaveCluster
	m.endpoints.targets = dial.NewList(config.Resolver, config.Endpoints)
	m.silence.manager, m.silence.subscriptions = m, map[*Conn]bool{}
	m.dialing <- struct{}{}
	m.cluster, m.endCluster = context.WithCancel(ctx)
	return m
}

// Close ends the shared connection and its predecessors, and waits for their goroutines. It sends
// no QUIT, because no caller waits any more. The Manager's context must have ended.
func (m *Manager) Close() {
	m.mu.Lock()
	connections := append(m.past, m.shared)
	m.past, m.shared = nil, nil
	m.mu.Unlock()
	for _, established := range connections {
		if established != nil {
			established.close(context.Cause(m.ctx))
			established.serving.Wait()
		}
	}
}

// Flush has the delayed calls of the shared connection written now.
func (m *Manager) Flush() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.shared != nil {
		m.shared.Flush()
	}
}

// Open returns a new connection, which the caller must close. It tries each address once.
func (m *Manager) Open(ctx context.Context, pushed PushHandler) (*Conn, error) {
	return m.endpoints.connect(ctx, pushed)
}

// Skip makes the next connection begin with another address than that of failed.
func (m *Manager) Skip(failed *Conn) { m.endpoints.pass(failed.endpoint) }

// Address returns the address with which the next connection begins.
func (m *Manager) Address() string { return m.endpoints.targets.Current() }

// Addresses returns the number of addresses that the endpoints have.
func (m *Manager) Addresses() int { return m.endpoints.targets.Len() }

// Shared returns the connection that all callers share. If there is none, one caller connects, and
// the others wait for it.
func (m *Manager) Shared(ctx context.Context) (*Conn, error) {
	if established := m.Current(); established != nil {
		return established, nil
	}
	select {
	case <-m.dialing:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	case <-m.ctx.Done():
		return nil, context.Cause(m.ctx)
	}
	// The handshake outlives its caller, whose deadline may be too short for any handshake.
	var established *Conn
	result := make(chan error, 1)
	if !m.config.Go(func() {
		defer func() { m.dialing <- struct{}{} }()
		var err error
		if established = m.Current(); established == nil {
			established, err = m.Connect(context.WithoutCancel(ctx))
		}
		result <- err
	}) {
		return nil, context.Cause(m.ctx)
	}
	select {
	case err := <-result:
		return established, err
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// Connect opens the shared connection. Outside this package it is only for the first one, before
// any other goroutine uses the Manager.
func (m *Manager) Connect(ctx context.Context) (*Conn, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(m.ctx, func() { cancel(context.Cause(m.ctx)) })()
	established, err := m.dialShared(ctx)
	m.tellReconnected(established, err)
	if err != nil {
		return nil, err
	}
	established.watchSilence(&m.silence)
	m.config.Prepare(established)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.ctx.Err() != nil {
		established.close(context.Cause(m.ctx))
		established.serving.Wait()
		return nil, context.Cause(m.ctx)
	}
	m.shared = established
	if m.mayBeCutOff(m.left, established) {
		m.config.Go(func() { m.seekNodeWithLeader(established) })
	}
	return established, nil
}

// tellReconnected tells what became of an attempt to go on elsewhere. The first connection is no
// news.
func (m *Manager) tellReconnected(to *Conn, err error) {
	m.mu.Lock()
	left := m.left
	m.mu.Unlock()
	if left == nil || m.ctx.Err() != nil {
		return
	}
	switch from := left.target.Endpoint; {
	case err != nil:
		m.config.Reconnected(from, "", err)
	case left.isBroken():
		m.config.Reconnected(from, to.target.Endpoint, left.cause)
	default:
		m.config.Reconnected(from, to.target.Endpoint, ErrRetired)
	}
}

// Current returns the shared connection, or nil if there is no usable one. It does not block.
func (m *Manager) Current() *Conn {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.shared == nil || m.shared.Alive() {
		return m.shared
	}
	m.giveUp()
	return nil
}

// Leave retires a connection if it is the shared one, so that new calls go to the next address.
// Calls in progress may still be answered on it.
func (m *Manager) Leave(left *Conn) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.shared == left {
		m.giveUp()
	}
}

// giveUp is called with mu held.
func (m *Manager) giveUp() {
	left := m.shared
	m.shared, m.left = nil, left
	m.endpoints.pass(left.endpoint)
	left.retire()
	m.silence.interrupt() // the next connection must not compete with a question's handshake
	m.past = append(m.past, left)
	m.past = slices.DeleteFunc(m.past, (*Conn).stopped)
}

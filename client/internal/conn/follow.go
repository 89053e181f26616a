package conn

import (
	"time"

	"github.com/coordd/coordd/internal/syncutil"
)

const (
	// ProbeInterval is how often the client checks its connection and asks for the leader.
	ProbeInterval = 5 * time.Second
	// leaderRetry is how long the client waits before it looks for the same leader again, which may
	// be unreachable, overloaded or missing from the endpoints.
	leaderRetry = time.Minute
)

// Supervise probes the shared connection until the client is closed, so that a hung node or a new
// cluster is noticed without traffic. It also moves the connection to the leader.
func (m *Manager) Supervise() {
	var sought string // the leader that was last looked for
	var soughtAt time.Time
	var node nodeInfo
	current := m.Current()
	if current != nil {
		node = current.node
	}
	for {
		if !m.config.IgnoreLeader && node.leader != "" && node.leader != node.id &&
			(node.leader != sought || time.Since(soughtAt) >= leaderRetry) {
			sought, soughtAt = node.leader, time.Now()
			m.moveToLeader(current, node.leader)
		}
		if !syncutil.Sleep(m.ctx, ProbeInterval) {
			return
		}
		current, node = m.probe()
	}
}

// probe asks the connected node about itself. The result is zero if the node does not tell.
func (m *Manager) probe() (*Conn, nodeInfo) {
	current, err := m.Shared(m.ctx)
	if err != nil {
		return nil, nodeInfo{}
	}
	request := &Call{Request: clusterIDRequest, Timeout: m.config.AttemptTimeout}
	if current.refusesInfo {
		request.Request = pingRequest // the node would log every refused INFO
	}
	current.Carry(m.ctx, request)
	node := parseNodeInfo(request.Answer)
	if m.config.Refusals.CannotServe(request.Answer) {
		m.Leave(current)
	} else if current.node.cluster.id == "" && m.endpoints.pin.admit(node.cluster, false) != nil {
		current.close(ErrOtherCluster)
		return nil, nodeInfo{}
	}
	m.silence.record(current, node)
	return current, node
}

// moveToLeader replaces the shared connection if one of the endpoints is the leader. It asks each
// for its node ID, because the addresses that nodes advertise need not be those that the client was
// given. The old connection is used until the new one works.
func (m *Manager) moveToLeader(from *Conn, leader string) {
	for attempt := range m.endpoints.attempts(m.ctx, from.endpoint) {
		to, err := m.endpoints.handshake(m.ctx, attempt, m.endpoints.admits(false), m.config.Pushed)
		if err != nil {
			continue
		}
		if to.node.id == leader && to.node.leader == leader && m.move(from, to) {
			return
		}
		to.Close()
	}
}

// move prepares a connection and makes it the shared one, if from still is.
func (m *Manager) move(from, to *Conn) bool {
	to.watchSilence(&m.silence)
	if from.Alive() {
		m.config.Prepare(to)
	}
	if !m.replace(from, to) {
		return false
	}
	m.tellReconnected(to, nil)
	return true
}

// replace makes to the shared connection, if from still is. Requests in flight are answered on the
// old connection, and waits move to the new one.
func (m *Manager) replace(from, to *Conn) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.shared != from || m.ctx.Err() != nil {
		return false
	}
	m.giveUp()
	m.endpoints.targets.Choose(to.endpoint)
	m.shared = to
	return true
}

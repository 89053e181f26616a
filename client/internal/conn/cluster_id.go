package conn

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/coordd/coordd/transport/resp/wire"
)

// ErrOtherCluster is the failure of a connection to a node of another cluster than the one in use.
var ErrOtherCluster = errors.New("the node belongs to another cluster")

// clusterIDRequest is sent in the handshake of every connection.
var clusterIDRequest = wire.AppendRequest(nil, "INFO", "coordd")

// maxReportedConnections keeps the delays that are computed from a node's report in range.
const maxReportedConnections = 1 << 20

// clusterIdentity is the cluster that a node belongs to. id is empty if the node has no cluster
// yet, or if the user may not run INFO.
type clusterIdentity struct {
	id           string
	predecessors []string // the clusters that it was restored or recovered from
}

// nodeInfo is what a node reports about itself. It is zero if the user may not run INFO.
type nodeInfo struct {
	cluster    clusterIdentity
	id, leader string // node IDs
	term       uint64

	hasPeers    bool // the cluster has other members, which can be asked about this node
	ready       bool
	notReady    string // the IDs of the other members that are not ready, separated by commas
	connections int    // of clients
}

// parseNodeInfo parses the reply to clusterIDRequest.
func parseNodeInfo(info wire.Value) (node nodeInfo) {
	if info.Type == wire.Error {
		return node
	}
	for line := range strings.Lines(string(info.Text)) {
		switch key, value, _ := strings.Cut(strings.TrimSpace(line), ":"); key {
		case "cluster_id":
			node.cluster.id = value
		case "predecessors":
			node.cluster.predecessors = strings.Split(value, ",")
		case "node_id":
			node.id = value
		case "leader_id":
			node.leader = value
		case "term":
			node.term, _ = strconv.ParseUint(value, 10, 64)
		case "ready":
			node.ready = value == "1"
		case "members":
			members, _ := strconv.Atoi(value)
			node.hasPeers = members > 1
		case "not_ready_members":
			node.notReady = value
		case "connections":
			connections, _ := strconv.Atoi(value)
			node.connections = min(max(connections, 0), maxReportedConnections)
		}
	}
	node.hasPeers = node.hasPeers && node.id != "" && node.cluster.id != ""
	return node
}

// clusterPin pins a client to one cluster, because two clusters would grant the same locks.
type clusterPin struct {
	moved func(from, to string) // called before the new cluster is used

	mu      sync.Mutex
	current clusterIdentity
}

// admit returns an error for a node that the client must not use. It moves the pin to a cluster
// that has replaced the pinned one. With unrelated set, it also moves it to any other cluster that
// is not known to be replaced.
func (p *clusterPin) admit(node clusterIdentity, unrelated bool) error {
	p.mu.Lock()
	former := p.current
	same := former.id == "" || node.id == "" || node.id == former.id
	moves := !same && (slices.Contains(node.predecessors, former.id) ||
		unrelated && !slices.Contains(former.predecessors, node.id))
	if moves || same && node.id != "" && len(node.predecessors) >= len(former.predecessors) {
		p.current = node
	}
	p.mu.Unlock()
	if moves {
		p.moved(former.id, node.id)
	} else if !same {
		return fmt.Errorf("%w: its ID is %s, and this client uses cluster %s",
			ErrOtherCluster, node.id, former.id)
	}
	return nil
}

// id returns the ID of the pinned cluster, which is empty if it is not known.
func (p *clusterPin) id() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.current.id
}

// is reports whether an ID is that of the pinned cluster, or is not known.
func (p *clusterPin) is(id string) bool { return id == "" || id == p.id() }

// leaveCluster closes the shared connections to a cluster that was replaced.
func (m *Manager) leaveCluster(from, to string) {
	m.config.LeavingCluster()
	m.mu.Lock()
	m.endCluster()
	m.cluster, m.endCluster = context.WithCancel(m.ctx)
	for _, old := range append(slices.Clip(m.past), m.shared) {
		if old != nil && !m.endpoints.pin.is(old.node.cluster.id) {
			old.close(ErrOtherCluster)
		}
	}
	m.mu.Unlock()
	m.config.ClusterChanged(from, to)
}

// ClusterID returns the ID of the cluster in use, which is empty if it is not known.
func (m *Manager) ClusterID() string { return m.endpoints.pin.id() }

// IsCluster reports whether an ID is empty or that of the cluster in use.
func (m *Manager) IsCluster(id string) bool { return m.endpoints.pin.is(id) }

// ClusterContext returns a context that ends when the client is closed or moves to another cluster,
// where the same IDs may name other things.
func (m *Manager) ClusterContext() context.Context {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.cluster
}

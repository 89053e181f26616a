package client

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/coordd/coordd/transport/resp/wire"
)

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
	observer *observer
	moved    func() // if set, it is called before the new cluster is used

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
		if p.moved != nil {
			p.moved()
		}
		p.observer.clusterChanged(former.id, node.id)
	} else if !same {
		return fmt.Errorf("%w: its ID is %s, and this client uses cluster %s",
			errOtherCluster, node.id, former.id)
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

// leaveCluster ends the sessions and leases of a cluster that was replaced, because the new one may
// grant the same locks.
func (c *Client) leaveCluster() {
	const why = "the client has moved to another cluster"
	for _, one := range c.living.all() {
		switch one := one.(type) {
		case *Session:
			one.end(&LostError{Session: one.id, Reason: LossSessionEnded, Why: why})
		case *Lease:
			one.end(&LostError{Name: one.name, Token: one.token, Reason: "not_held", Why: why})
			one.checkDeadlines()
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.endCluster()
	c.cluster, c.endCluster = context.WithCancel(c.ctx)
	for _, old := range append(slices.Clip(c.past), c.shared) {
		if old != nil && !c.endpoints.pin.is(old.node.cluster.id) {
			old.close(errOtherCluster)
		}
	}
}

// clusterContext returns a context that ends when the client is closed or moves to another cluster,
// where the ID of a hold may name another one.
func (c *Client) clusterContext() context.Context {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.cluster
}

func (o *observer) clusterChanged(from, to string) {
	if o == nil {
		return
	}
	o.logger.Warn("the endpoints belong to a new cluster", "from", from, "to", to)
	if o.hooks.ClusterChanged != nil {
		o.hooks.ClusterChanged(from, to)
	}
}

package client

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/coordd/coordd/transport/resp/wire"
)

// clusterIDRequest is sent in the handshake of every connection.
var clusterIDRequest = wire.AppendRequest(nil, "INFO", "coordd")

// clusterIdentity is the cluster that a node belongs to. id is empty if the node has no cluster
// yet, or if the user may not run INFO.
type clusterIdentity struct {
	id           string
	predecessors []string // the clusters that it was restored or recovered from
}

// parseClusterIdentity parses the reply to clusterIDRequest.
func parseClusterIdentity(info wire.Value) (identity clusterIdentity) {
	if info.Type == wire.Error {
		return identity
	}
	for line := range strings.Lines(string(info.Text)) {
		switch key, value, _ := strings.Cut(strings.TrimSpace(line), ":"); key {
		case "cluster_id":
			identity.id = value
		case "predecessors":
			identity.predecessors = strings.Split(value, ",")
		}
	}
	return identity
}

// clusterPin pins a client to one cluster, because two clusters would grant the same locks.
type clusterPin struct {
	observer *observer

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
		p.observer.clusterChanged(former.id, node.id)
	} else if !same {
		return fmt.Errorf("%w: its ID is %s, and this client uses cluster %s",
			errOtherCluster, node.id, former.id)
	}
	return nil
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

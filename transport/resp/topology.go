package resp

import (
	"crypto/sha1"
	"encoding/hex"
	"net"
	"slices"
	"strconv"

	"github.com/coordd/coordd/transport"
)

// Clients for a Redis cluster, or for Sentinel, ask a server which servers there are. Every node
// serves every command, so any may be called the primary, and the others the replicas to which a
// client turns when that one ends.

// place is a node as clients reach it.
type topologyNode struct {
	id     string // as Redis has them: 40 hexadecimal digits
	host   string
	port   int
	self   bool
	leader bool
}

func (p topologyNode) address() string { return net.JoinHostPort(p.host, strconv.Itoa(p.port)) }

// places are this node and, behind it, the others that are up and have told their address. Nodes
// that share an address, that of a load balancer, are one place.
func (c *connection) nodes() []topologyNode {
	status := c.server.config.Node.Status()
	self := topologyNode{id: redisID(status.ClusterID, status.NodeID), self: true}
	self.host, self.port = splitAddress(c.net.LocalAddr().String())
	var others []topologyNode
	for _, member := range status.Members {
		host, port := splitAddress(member.RedisAddress)
		other := topologyNode{
			id: redisID(status.ClusterID, member.NodeID), host: host, port: port,
			self: member.Self, leader: member.Leader,
		}
		switch {
		case port == 0:
		case member.Self:
			self = other
		case isUp(member):
			others = append(others, other)
		}
	}
	all := []topologyNode{self}
	known := map[string]bool{self.address(): true}
	for _, other := range others {
		if !known[other.address()] {
			known[other.address()] = true
			all = append(all, other)
		}
	}
	return all
}

// shard are the places with the leader first, so that all nodes answer the same: valkey-glide,
// Lettuce and Redisson ask several and compare. While no leader is known, this node is the first.
func (c *connection) shard() []topologyNode {
	all := c.nodes()
	if at := slices.IndexFunc(all, func(p topologyNode) bool { return p.leader }); at > 0 {
		all[0], all[at] = all[at], all[0]
	}
	return all
}

// isUp trusts gossip: to name a node that is down costs a client only time.
func isUp(member transport.Member) bool { return member.Gossip == "alive" }

// splitAddress reads host:port; the port is 0 where there is none.
func splitAddress(address string) (host string, port int) {
	host, text, err := net.SplitHostPort(address)
	if err != nil {
		return "", 0
	}
	number, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return "", 0
	}
	return host, int(number)
}

// redisID makes an id of the length that clients expect, the same at every node.
func redisID(parts ...string) string {
	hash := sha1.New()
	for _, part := range parts {
		hash.Write(append([]byte(part), 0))
	}
	return hex.EncodeToString(hash.Sum(nil))
}

// probing tells clients that ask for something from those that only look what a server is, such as
// StackExchange.Redis and RedisInsight. A server that looked like a Sentinel or a cluster to these
// would lose what only a plain one has: several databases, and commands over any names.
type probing struct {
	knowsServer bool // INFO or CONFIG GET has told it that this is a plain server
	looksForAny bool // it has asked for a Sentinel all the same
}

package resp

import (
	"crypto/sha1"
	"encoding/hex"
	"net"
	"slices"
	"strconv"

	"github.com/coordd/coordd/transport"
)

// Cluster and Sentinel clients discover the servers by asking one of them. Every node serves every
// command, so any node can be presented as the primary, and the others as the replicas to which a
// client fails over.

// topologyNode is a node as clients see it.
type topologyNode struct {
	id     string // 40 hexadecimal digits, as in Redis
	host   string
	port   int
	self   bool
	leader bool
}

func (p topologyNode) address() string { return net.JoinHostPort(p.host, strconv.Itoa(p.port)) }

// nodes returns this node, followed by the others that are ready and advertise an address. Nodes
// that share an address, such as that of a load balancer, appear once.
func (c *connection) nodes() []topologyNode {
	status := c.server.node.Status()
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

// shard returns the nodes with the leader first, so that all nodes give the same reply:
// valkey-glide, Lettuce and Redisson compare the replies of several. Without a known leader, this
// node is first.
func (c *connection) shard() []topologyNode {
	all := c.nodes()
	if at := slices.IndexFunc(all, func(p topologyNode) bool { return p.leader }); at > 0 {
		all[0], all[at] = all[at], all[0]
	}
	return all
}

// refuseIfCutOff answers the request with an error if this node is cut off from its cluster, so
// that the client asks another one.
func (c *connection) refuseIfCutOff() bool {
	refusal := c.server.native.CutOff()
	if refusal != nil {
		c.reply(*refusal)
	}
	return refusal != nil
}

// isUp needs gossip too, which is the source of the address.
func isUp(member transport.Member) bool { return member.Gossip == "alive" && !member.NotReady }

// splitAddress parses host:port. The port is 0 if the address is invalid.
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

// redisID returns an ID of the length that clients expect. It is the same on every node.
func redisID(parts ...string) string {
	hash := sha1.New()
	for _, part := range parts {
		hash.Write(append([]byte(part), 0))
	}
	return hex.EncodeToString(hash.Sum(nil))
}

// probing identifies clients that probe for the server type, such as StackExchange.Redis and
// RedisInsight. If they saw a Sentinel or a cluster, they would disable multiple databases and
// commands on arbitrary keys.
type probing struct {
	sawStandalone  bool // INFO or CONFIG GET has shown it a standalone server
	probesAllModes bool // it has sent SENTINEL nevertheless
	discovers      bool // it has used this node as a Sentinel without authenticating
}

package resp

import (
	"bytes"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport/resp/wire"
)

// clusterSlots is the number of hash slots in Redis Cluster. One shard owns all of them here.
const clusterSlots = 16384

func clusterRows() []*row {
	const flags, fast, group = "loading stale", "loading stale fast", "cluster"
	sub := subcommands(flags, "@slow", group)
	unlessProbing := func(name string, arity int, usage, summary string, handle handler) *row {
		return sub(name, arity, usage, summary, func(c *connection, argv [][]byte) {
			if refusal, refused := c.refusesCluster(); refused {
				c.reply(refusal)
				return
			}
			if name == "info" || !c.refuseIfCutOff() {
				handle(c, argv)
			}
		})
	}
	refused := func(name string, arity int, why string) *row {
		return sub(name, arity, "", why, func(c *connection, _ [][]byte) {
			c.reply(errorf("%s", why))
		})
	}
	ok := func(name, summary string) *row {
		return &row{
			name: name, arity: 1, flags: fast, categories: "@fast @connection", group: group,
			summary: summary, handle: answerOK,
		}
	}
	const noSlotIndex = "coordd does not index keys by slot; use SCAN"
	const useMembers = "use COORDD.MEMBERS to change the members of a coordd cluster"
	return []*row{
		ok("asking", "Has no effect: no slot is ever moved."),
		ok("readonly", "Has no effect: reads are linearizable on every node."),
		ok("readwrite", "Has no effect: every node accepts every command."),
		container(
			"cluster", group, "@slow",
			"Presents coordd to cluster clients as a Redis cluster with one shard.",
			unlessProbing("slots", 2, "", "Maps the slots to nodes.", (*connection).slots),
			unlessProbing("shards", 2, "", "Describes the only shard.", (*connection).shards),
			unlessProbing("nodes", 2, "", "Lists the nodes, one per line.", (*connection).clusterNodes),
			unlessProbing("replicas", 3, "node-id", "Lists a node's replicas.", (*connection).replicas),
			unlessProbing("slaves", 3, "node-id", "Lists a node's replicas.", (*connection).replicas),
			unlessProbing("info", 2, "", "Describes the cluster.", (*connection).clusterInfo),
			unlessProbing("myid", 2, "", "Returns this node's ID.", func(c *connection, _ [][]byte) {
				c.reply(bulk(c.nodes()[0].id))
			}),
			unlessProbing("myshardid", 2, "", "Returns the shard's ID.", func(c *connection, _ [][]byte) {
				c.reply(bulk(redisID(c.server.node.Status().ClusterID)))
			}),
			unlessProbing("links", 2, "", "Returns an empty list: there is no cluster bus.",
				func(c *connection, _ [][]byte) { c.reply(command.Array()) }),
			sub("keyslot", 3, "key", "Returns the slot of a key.", keySlot),
			refused("countkeysinslot", 3, noSlotIndex),
			refused("getkeysinslot", 4, noSlotIndex),
			refused("addslots", -3, useMembers),
			refused("delslots", -3, useMembers),
			refused("failover", -2, "use COORDD.TRANSFER to transfer leadership"),
			refused("forget", 3, useMembers),
			refused("meet", -4, useMembers),
			refused("replicate", 3, useMembers),
			refused("reset", -2, useMembers),
			refused("setslot", -4, useMembers),
		),
	}
}

// probingLibraries send CLUSTER SLOTS to every server and switch to cluster mode if it succeeds. In
// that mode, a command with two keys could panic in the client.
var probingLibraries = []string{"rueidis", "valkey", "SE.Redis"}

// refusesCluster returns the error of a standalone server for clients that only probe for cluster
// support.
func (c *connection) refusesCluster() (refusal command.Reply, refused bool) {
	c.about.mu.Lock()
	library := c.about.library
	c.about.mu.Unlock()
	const disabled = "This instance has cluster support disabled "
	switch {
	case slices.Contains(probingLibraries, library):
		return errorf(disabled+"for %s, which needs none: give it one address", library), true
	case c.endpoint != "":
		return errorf(disabled + "at this port, which is for Redlock clients"), true
	case c.probing.probesAllModes:
		return errorf(disabled + "for a connection that has asked INFO and SENTINEL before"), true
	}
	return refusal, false
}

func (c *connection) slots([][]byte) {
	shard := []command.Reply{command.Integer(0), command.Integer(clusterSlots - 1)}
	for _, node := range c.shard() {
		shard = append(shard, command.Array(
			bulk(node.host), command.Integer(int64(node.port)), bulk(node.id), command.Map(),
		))
	}
	c.reply(command.Array(command.Array(shard...)))
}

func (c *connection) shards([][]byte) {
	offset := command.Integer(int64(c.server.node.Status().CommitIndex))
	var nodes []command.Reply
	for i, node := range c.shard() {
		port := command.Integer(int64(node.port))
		fields := []command.Reply{bulk("id"), bulk(node.id), bulk("port"), port}
		if c.server.config.TLS != nil {
			fields = append(fields, bulk("tls-port"), port)
		}
		nodes = append(nodes, command.Map(append(fields,
			bulk("ip"), bulk(node.host), bulk("endpoint"), bulk(node.host),
			bulk("role"), bulk(clusterRole(i)), bulk("replication-offset"), offset,
			bulk("health"), bulk("online"),
		)...))
	}
	c.reply(command.Array(command.Map(
		bulk("slots"), command.Array(command.Integer(0), command.Integer(clusterSlots-1)),
		bulk("nodes"), command.Array(nodes...),
	)))
}

// clusterRole returns the role of the i-th node of the shard.
func clusterRole(i int) string {
	if i == 0 {
		return "master"
	}
	return "replica"
}

// nodeLines returns the lines of CLUSTER NODES. There is no cluster bus, so its port is 0.
func (c *connection) nodeLines() []string {
	nodes := c.shard()
	var lines []string
	for i, node := range nodes {
		address := fmt.Sprintf("%s:%d@0", node.host, node.port)
		if net.ParseIP(node.host) == nil {
			address += "," + node.host
		}
		flags, primary, slots := "master", "-", fmt.Sprintf(" 0-%d", clusterSlots-1)
		if i > 0 {
			flags, primary, slots = "slave", nodes[0].id, ""
		}
		if node.self {
			flags = "myself," + flags
		}
		lines = append(lines, fmt.Sprintf("%s %s %s %s 0 0 1 connected%s",
			node.id, address, flags, primary, slots))
	}
	return lines
}

func (c *connection) clusterNodes([][]byte) {
	c.replyText(strings.Join(c.nodeLines(), "\n") + "\n")
}

func (c *connection) replicas(argv [][]byte) {
	nodes := c.nodeLines()
	for i, line := range nodes {
		if !strings.HasPrefix(line, string(argv[2])+" ") {
			continue
		}
		if i > 0 {
			c.reply(errorf("The specified node is not a master"))
			return
		}
		c.reply(bulks(nodes[1:]))
		return
	}
	c.reply(errorf("Unknown node %.128s", argv[2]))
}

func (c *connection) clusterInfo([][]byte) {
	status := c.server.node.Status()
	state := "ok"
	if !status.Ready {
		state = "fail"
	}
	c.replyText(strings.Join([]string{
		"cluster_state:" + state,
		fmt.Sprintf("cluster_slots_assigned:%d", clusterSlots),
		fmt.Sprintf("cluster_slots_ok:%d", clusterSlots),
		"cluster_slots_pfail:0",
		"cluster_slots_fail:0",
		fmt.Sprintf("cluster_known_nodes:%d", len(c.nodes())),
		"cluster_size:1",
		"cluster_current_epoch:1",
		"cluster_my_epoch:1",
		"cluster_stats_messages_sent:0",
		"cluster_stats_messages_received:0",
		"total_cluster_links_buffer_limit_exceeded:0",
	}, "\r\n") + "\r\n")
}

func keySlot(c *connection, argv [][]byte) { c.reply(command.Integer(int64(slotOf(argv[2])))) }

// slotOf returns the hash slot of a key, or of its hash tag if it has one.
func slotOf(name []byte) int {
	if _, rest, open := bytes.Cut(name, []byte("{")); open {
		if tag, _, closed := bytes.Cut(rest, []byte("}")); closed && len(tag) > 0 {
			name = tag
		}
	}
	return int(wire.CRC16(name)) % clusterSlots
}

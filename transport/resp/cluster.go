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

// clusterSlots is how many hash slots a Redis cluster has. Here one shard has them all.
const clusterSlots = 16384

func clusterRows() []*row {
	const flags, fast, group = "loading stale", "loading stale fast", "cluster"
	sub := subcommands(flags, "@slow", group)
	asked := func(name string, arity int, usage, summary string, handle handler) *row {
		return sub(name, arity, usage, summary, func(c *connection, argv [][]byte) {
			if refusal, refused := c.refusesCluster(); refused {
				c.reply(refusal)
				return
			}
			handle(c, argv)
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
	const unslotted = "coordd keeps no lists of names by slot; use SCAN"
	const unchanged = "the members of a coordd cluster are changed with COORDD.MEMBERS"
	return []*row{
		ok("asking", "Changes nothing: no slot is ever moved."),
		ok("readonly", "Changes nothing: reads are linearizable on every node."),
		ok("readwrite", "Changes nothing: every node takes every command."),
		container(
			"cluster", group, "@slow",
			"Shows coordd as a Redis cluster of one shard, to clients for clusters.",
			asked("slots", 2, "", "Tells which nodes serve which slots.", (*connection).slots),
			asked("shards", 2, "", "Tells about the one shard.", (*connection).shards),
			asked("nodes", 2, "", "Lists the nodes, a line each.", (*connection).clusterNodes),
			asked("replicas", 3, "node-id", "Lists a node's replicas.", (*connection).replicas),
			asked("slaves", 3, "node-id", "Lists a node's replicas.", (*connection).replicas),
			asked("info", 2, "", "Tells about the cluster.", (*connection).clusterInfo),
			asked("myid", 2, "", "Answers this node's id.", func(c *connection, _ [][]byte) {
				c.reply(bulk(c.nodes()[0].id))
			}),
			asked("myshardid", 2, "", "Answers the shard's id.", func(c *connection, _ [][]byte) {
				c.reply(bulk(redisID(c.server.config.Node.Status().ClusterID)))
			}),
			asked("links", 2, "", "Answers none: nodes talk at another port.",
				func(c *connection, _ [][]byte) { c.reply(command.Array()) }),
			sub("keyslot", 3, "key", "Answers the slot of a name.", keySlot),
			refused("countkeysinslot", 3, unslotted),
			refused("getkeysinslot", 4, unslotted),
			refused("addslots", -3, unchanged),
			refused("delslots", -3, unchanged),
			refused("failover", -2, "leadership is handed over with COORDD.TRANSFER"),
			refused("forget", 3, unchanged),
			refused("meet", -4, unchanged),
			refused("replicate", 3, unchanged),
			refused("reset", -2, unchanged),
			refused("setslot", -4, unchanged),
		),
	}
}

// Libraries that ask any server for CLUSTER SLOTS and take an answer for a cluster's. Their users
// would get a panic for two names in one command.
var probingLibraries = []string{"rueidis", "valkey", "SE.Redis"}

// refusesCluster answers clients that only look whether this is a cluster as a plain server does.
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
	case c.probing.looksForAny:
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
	offset := command.Integer(int64(c.server.config.Node.Status().CommitIndex))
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

// clusterRole is that of the i-th place.
func clusterRole(i int) string {
	if i == 0 {
		return "master"
	}
	return "replica"
}

// nodeLines are the nodes as CLUSTER NODES shows them. There is no bus between them that a client
// could use, so its port is 0.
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
	status := c.server.config.Node.Status()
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

// slotOf is the hash slot of a name, or of what stands in its first braces.
func slotOf(name []byte) int {
	if _, behind, open := bytes.Cut(name, []byte("{")); open {
		if tag, _, closed := bytes.Cut(behind, []byte("}")); closed && len(tag) > 0 {
			name = tag
		}
	}
	return int(wire.CRC16(name)) % clusterSlots
}

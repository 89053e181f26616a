package resp

import (
	"fmt"
	"strconv"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/resp/wire"
)

func sentinelRows() []*row {
	const categories, group = "@admin @slow @dangerous", "sentinel"
	sub := func(name string, arity int, usage, summary string, handle handler) *row {
		return &row{
			name: name, arity: arity, flags: "admin noscript loading stale",
			categories: categories, group: group, usage: usage, summary: summary,
			handle: func(c *connection, argv [][]byte) {
				if c.probing.sawStandalone {
					c.probing.probesAllModes = true
					c.reply(errorf("unknown command 'SENTINEL' on a connection that has asked INFO or " +
						"CONFIG GET, and so knows that this is a server; open another"))
					return
				}
				handle(c, argv)
			},
		}
	}
	refused := func(name string, arity int) *row {
		const why = "coordd elects its leader by itself; COORDD.TRANSFER hands leadership over"
		return sub(name, arity, "", why, func(c *connection, _ [][]byte) { c.reply(errorf(why)) })
	}
	const anyName = "master-name"
	return []*row{container(
		"sentinel", group, categories, "Presents every node as a Sentinel to Sentinel clients.",
		sub("ckquorum", 3, anyName, "Checks whether the cluster can elect a leader.",
			(*connection).checkQuorum),
		sub("get-master-addr-by-name", 3, anyName, "Returns the host and port of the leader.",
			(*connection).masterAddress),
		sub("master", 3, anyName, "Describes the leader.", func(c *connection, argv [][]byte) {
			c.reply(c.sentinelMaster(string(argv[2])))
		}),
		sub("masters", 2, "", "Describes the leader under each default master name.",
			(*connection).sentinelMasters),
		sub("myid", 2, "", "Returns this node's ID.", func(c *connection, _ [][]byte) {
			c.reply(bulk(c.nodes()[0].id))
		}),
		sub("replicas", 3, anyName, "Describes the followers.", (*connection).sentinelReplicas),
		sub("slaves", 3, anyName, "Describes the followers.", (*connection).sentinelReplicas),
		sub("sentinels", 3, anyName, "Describes the other nodes, as Sentinels.",
			(*connection).otherSentinels),
		refused("failover", 3), refused("monitor", 6), refused("remove", 3), refused("reset", 3),
		refused("set", -5),
	)}
}

// defaultMaster is the master name in all Sentinel examples. Some clients search the list of all
// masters for their configured name instead of querying it.
const defaultMaster = "mymaster"

// masterNames returns the names for clients that have not specified one.
func masterNames(status transport.Status) []string {
	if status.ClusterName == "" || status.ClusterName == defaultMaster {
		return []string{defaultMaster}
	}
	return []string{defaultMaster, status.ClusterName}
}

func (c *connection) masterAddress(argv [][]byte) {
	if c.refuseIfCutOff() {
		return
	}
	if name := string(argv[2]); len(name) <= command.MaxNameBytes {
		c.masterName.Store(&name)
	}
	master := c.shard()[0]
	c.reply(command.Array(bulk(master.host), bulk(strconv.Itoa(master.port))))
}

func (c *connection) sentinelMasters([][]byte) {
	var masters []command.Reply
	for _, name := range masterNames(c.server.node.Status()) {
		masters = append(masters, c.sentinelMaster(name))
	}
	c.reply(command.Array(masters...))
}

// instance returns the fields that Sentinel reports for every process, followed by more.
func (p topologyNode) instance(name, flags string, more ...string) command.Reply {
	fields := append([]string{
		"name", name, "ip", p.host, "port", strconv.Itoa(p.port), "runid", p.id, "flags", flags,
		"link-pending-commands", "0", "link-refcount", "1", "last-ping-sent", "0",
		"last-ok-ping-reply", "0", "last-ping-reply", "0", "down-after-milliseconds", "1000",
	}, more...)
	return command.Map(bulks(fields).Elements...)
}

func (c *connection) sentinelMaster(name string) command.Reply {
	nodes := c.shard()
	others := strconv.Itoa(len(nodes) - 1)
	flags := "master"
	if c.server.native.CutOff() != nil {
		flags = "s_down,master" // the client then asks another node
	}
	return nodes[0].instance(name, flags,
		"info-refresh", "0", "role-reported", "master", "role-reported-time", "0",
		"config-epoch", "1", "num-slaves", others, "num-other-sentinels", others,
		"quorum", strconv.Itoa(c.server.node.Status().Voters()/2+1),
		"failover-timeout", "1000", "parallel-syncs", "1",
	)
}

func (c *connection) sentinelReplicas([][]byte) {
	offset := strconv.FormatUint(c.server.node.Status().CommitIndex, 10)
	nodes := c.shard()
	var replicas []command.Reply
	for _, node := range nodes[1:] {
		replicas = append(replicas, node.instance(node.address(), "slave",
			"info-refresh", "0", "role-reported", "slave", "role-reported-time", "0",
			"master-link-down-time", "0", "master-link-status", "ok",
			"master-host", nodes[0].host, "master-port", strconv.Itoa(nodes[0].port),
			"slave-priority", "100", "slave-repl-offset", offset, "replica-announced", "1",
		))
	}
	c.reply(command.Array(replicas...))
}

func (c *connection) otherSentinels([][]byte) {
	var sentinels []command.Reply
	for _, node := range c.nodes()[1:] {
		sentinels = append(sentinels, node.instance(node.id, "sentinel",
			"last-hello-message", "0", "voted-leader", "?", "voted-leader-epoch", "0"))
	}
	c.reply(command.Array(sentinels...))
}

func (c *connection) checkQuorum([][]byte) {
	status := c.server.node.Status()
	if !status.Ready {
		c.replyRaw(wire.AppendError(nil, []byte("NOQUORUM "+status.ReadyReason)))
		return
	}
	c.reply(command.Status(fmt.Sprintf("OK %d usable Sentinels. Quorum and failover "+
		"authorization can be reached", len(c.nodes()))))
}

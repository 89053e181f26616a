package resp

import (
	"fmt"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
)

// By default every node reports that it is a master, since it accepts writes and load balancers
// check for that. Clients that are given all addresses and look for the one master, as Redisson's
// replicated mode does, need Config.ReplicaRole.

// isReplica reports whether this node presents itself as a replica.
func (s *Server) isReplica(status transport.Status) bool {
	return s.config.ReplicaRole && status.Role != transport.RoleLeader
}

func (s *Server) helloRole() string {
	if s.config.ReplicaRole && s.isReplica(s.node.Status()) {
		return "replica"
	}
	return "master"
}

func (c *connection) role([][]byte) {
	status := c.server.node.Status()
	offset := command.Integer(int64(status.CommitIndex))
	if !c.server.isReplica(status) {
		c.reply(command.Array(bulk("master"), offset, command.Array()))
		return
	}
	leader, link := leaderOf(status), "connected"
	if status.LeaderID == "" {
		link = "connect"
	}
	c.reply(command.Array(bulk("slave"), bulk(leader.host), command.Integer(int64(leader.port)),
		bulk(link), offset))
}

func replicationInfo(s *Server) []string {
	status := s.node.Status()
	lines := []string{"role:master"}
	if s.isReplica(status) {
		leader, link := leaderOf(status), "up"
		if status.LeaderID == "" {
			link = "down"
		}
		lines = []string{
			"role:slave",
			"master_host:" + leader.host,
			fmt.Sprintf("master_port:%d", leader.port),
			"master_link_status:" + link,
			"master_sync_in_progress:0",
			fmt.Sprintf("slave_repl_offset:%d", status.CommitIndex),
			"slave_read_only:0",
		}
	}
	return append(lines,
		"connected_slaves:0",
		"master_failover_state:no-failover",
		fmt.Sprintf("master_repl_offset:%d", status.CommitIndex),
	)
}

package raftnode

import (
	"time"

	"github.com/coordd/coordd/raftnode/internal/leader"
	"github.com/coordd/coordd/raftnode/store"
	"github.com/coordd/coordd/transport/peer"
)

// Every time-out between the nodes of a cluster, with what it must be longer than. What depends
// on how far apart the nodes are follows from the election timeout, in timeouts; those of the
// peer port are in transport/peer/timeouts.go, and those of membership changes in their package.
const (
	// adminMargin is how much earlier the leader gives up than the node that asked it, so that its
	// sentence arrives.
	adminMargin = 2 * time.Second
	// engineStopTimeout bounds how long the end of Raft is waited for: a disk that hangs never lets
	// it end.
	engineStopTimeout = 5 * time.Second
	// minStall lets a cluster work on disks that take 600 ms per sync, because a step of a write has
	// up to two syncs. On shared storage, a successor's disk would be just as slow.
	minStall = 1400 * time.Millisecond
)

// timeouts are those that follow from the election timeout.
type timeouts struct {
	// dialCheck is how long a dial may take that is to show whether a leader's process has died: a
	// round trip, and less than an election timeout, or the check is of no use.
	dialCheck time.Duration
	// early is how long after a leader's end an early election is worth trying: then followers have
	// stood by themselves.
	early time.Duration
	// clocks is how long a majority may take to report its clocks: a dial, and two requests.
	clocks time.Duration
	// transfer is how long leadership may take to change hands: the peer port's request to take
	// over, and an election.
	transfer time.Duration
	// refusal is how long Raft may refuse entries because of a transfer before only a new process
	// helps: several transfers that fail.
	refusal time.Duration
	// orphaned is how long there must be no leader before members are dialled at addresses that no
	// leader has confirmed: longer than an election.
	orphaned time.Duration
	// cutOff is how long a node may fail to keep up with a leader before it sends its clients
	// elsewhere: several elections.
	cutOff time.Duration
	// gone is how long a member may be silent before its clients lose their places in queues: far
	// longer than an election or a pause of its process.
	gone time.Duration
	// stall is how long a step of a write to the log may take before a leader lets another lead.
	stall time.Duration
	// disk is how long it may take before the process ends: far longer than another node needs to
	// lead, since the end costs the clients of this node their connections.
	disk time.Duration
	// closeSession is how long a node that stops waits for the end of its session: longer than an
	// election, or a commit on slow disks.
	closeSession time.Duration
}

// timeouts derives them.
func (c Config) timeouts() timeouts {
	election, port := c.RaftTimeout, peer.TimeoutsFor(c.RaftTimeout)
	transfer := port.TakeOver + 2*election
	return timeouts{
		dialCheck: max(100*time.Millisecond, election/3),
		early:     max(400*time.Millisecond, election*4/3),
		clocks:    port.Dial + 4*election,
		transfer:  transfer,
		refusal:   max(leader.CommitTimeout, 3*transfer),
		orphaned:  max(time.Second, 4*election),
		cutOff:    max(3*time.Second, 10*election),
		gone:      max(5*time.Second, 16*election),
		stall:     max(minStall, election),
		disk:      max(store.FollowerWriteLimit, 8*election),

		closeSession: max(minStall, 4*election),
	}
}

// silent is how long a member must not have responded to the leader before it has surely ended its
// standing requests. It needs a few election timeouts to notice that it has no leader.
func (t timeouts) silent() time.Duration { return t.cutOff * 3 / 2 }

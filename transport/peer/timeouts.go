package peer

import (
	"net"
	"time"
)

// The timeouts of the peer port, each with its lower bound. Those that must grow on high-latency
// links are derived from the election timeout; see Timeouts.
const (
	// minDialTimeout covers a dial and its handshake, which take four round trips with TLS.
	minDialTimeout = time.Second
	// raftTimeout is the minimum timeout of a Raft request, excluding transfer time. It must exceed a
	// slow fsync, and minDialTimeout because the first request opens the connection.
	raftTimeout = 1500 * time.Millisecond
	// handshakeTimeout applies to the accepting node. It exceeds minDialTimeout, so that the dialing
	// node times out first.
	handshakeTimeout = 3 * time.Second
	// aliveInterval is how often an idle side sends a keepalive frame.
	aliveInterval = time.Second
	// readTimeout is how long a connection may be silent. It must exceed two aliveIntervals.
	readTimeout = 3 * time.Second
	// writeTimeout limits one write, excluding transfer time.
	writeTimeout = 3 * time.Second
	// unackedTimeout is how long the kernel waits for sent data to be acknowledged before it closes
	// the connection. It must exceed the longest round trip with a few lost packets.
	unackedTimeout = 3 * time.Second
	// idleTimeout is how long a link stays connected without a call.
	idleTimeout = 30 * time.Second
	// The backoff after a failed dial. Calls fail immediately during it.
	firstRedialPause = 10 * time.Millisecond
	maxRedialPause   = 250 * time.Millisecond
	// replicationRecheck is how often replication that waits for a follower checks whether it is still
	// needed. Raft's shutdown waits for it.
	replicationRecheck = 50 * time.Millisecond
	// heartbeatRecheck is how often a heartbeat that waits for Raft checks whether Raft is only
	// writing. It must be well below the shortest election timeout.
	heartbeatRecheck = 10 * time.Millisecond
	// reloadInterval is the minimum time between two checks of the certificate files.
	reloadInterval = 5 * time.Second
	// reloadTimeout is how long a connection waits for that check. It is well below minDialTimeout.
	reloadTimeout = 100 * time.Millisecond
)

// slowestLink is the lowest supported bandwidth between nodes, in bytes per second: 2 Mbit/s.
const slowestLink = 256 << 10

// keepAlive closes an idle connection to an unreachable machine within about six seconds.
var keepAlive = net.KeepAliveConfig{
	Enable: true, Idle: 3 * time.Second, Interval: time.Second, Count: 3,
}

// Timeouts are the timeouts that are derived from a cluster's election timeout.
type Timeouts struct {
	// Dial limits a dial and its handshake.
	Dial time.Duration
	// Request limits one Raft request, excluding transfer time. It exceeds Dial.
	Request time.Duration
	// TakeOver limits a leadership transfer request. Raft rejects new entries until it completes.
	TakeOver time.Duration
}

// TimeoutsFor derives the timeouts from an election timeout; 0 means 300 ms.
func TimeoutsFor(electionTimeout time.Duration) Timeouts {
	if electionTimeout <= 0 {
		electionTimeout = 300 * time.Millisecond
	}
	dial := max(minDialTimeout, 4*electionTimeout)
	return Timeouts{
		Dial:     dial,
		Request:  max(raftTimeout, dial+electionTimeout),
		TakeOver: 2 * electionTimeout,
	}
}

// transferTime returns how long the given number of bytes takes on the slowest supported link.
func transferTime(bytes int) time.Duration {
	return time.Duration(bytes) * time.Second / slowestLink
}

package peer

import (
	"net"
	"time"
)

// Every time-out of the peer port, with what it must be longer than. Those that a cluster on far
// links needs longer follow from its election timeout, in Timeouts.
const (
	// dialLimit is the least that a dial with its handshake may take: four round trips with TLS.
	dialLimit = time.Second
	// raftTimeout is the least that one Raft request may take, beside what its bytes need: longer
	// than dialLimit, since the first request opens the connection, and than a slow fsync.
	raftTimeout = 1500 * time.Millisecond
	// handshakeLimit is for the node that was dialled: longer than dialLimit, so that the one that
	// dials gives up first.
	handshakeLimit = 3 * time.Second
	// aliveInterval is how often a side that has nothing else to say says so.
	aliveInterval = time.Second
	// silenceLimit is how long a connection may bring nothing: more than two aliveIntervals.
	silenceLimit = 3 * time.Second
	// writeLimit is how long one write may take, beside what its bytes need.
	writeLimit = 3 * time.Second
	// unackedTimeout is how long the kernel waits for sent bytes to be acknowledged before it ends a
	// connection: longer than the longest round trip with a few packets lost.
	unackedTimeout = 3 * time.Second
	// idleLimit is how long a link stays connected without a call.
	idleLimit = 30 * time.Second
	// After a failed dial a link waits before the next one; calls fail at once meanwhile.
	firstRedialPause = 10 * time.Millisecond
	longestPause     = 250 * time.Millisecond
	// replicationRecheck is how often replication that waits for a follower checks whether it is still
	// needed. Raft's shutdown waits for it.
	replicationRecheck = 50 * time.Millisecond
	// reloadInterval is how often the files of certificates are looked at, at most.
	reloadInterval = 5 * time.Second
)

// slowestLink is the slowest link between nodes that works, in bytes a second: 2 Mbit/s.
const slowestLink = 256 << 10

// keepAlive lets an idle connection to a vanished machine end within about six seconds.
var keepAlive = net.KeepAliveConfig{
	Enable: true, Idle: 3 * time.Second, Interval: time.Second, Count: 3,
}

// Timeouts are those that follow from the election timeout of a cluster.
type Timeouts struct {
	// Dial bounds a dial with its handshake.
	Dial time.Duration
	// Request bounds one Raft request, beside what its bytes need. It exceeds Dial.
	Request time.Duration
	// TakeOver bounds the request to take leadership over. Raft refuses entries until it ends.
	TakeOver time.Duration
}

// TimeoutsFor derives them; 0 means an election timeout of 300 ms.
func TimeoutsFor(electionTimeout time.Duration) Timeouts {
	if electionTimeout <= 0 {
		electionTimeout = 300 * time.Millisecond
	}
	dial := max(dialLimit, 4*electionTimeout)
	return Timeouts{
		Dial:     dial,
		Request:  max(raftTimeout, dial+electionTimeout),
		TakeOver: 2 * electionTimeout,
	}
}

// timeFor is how long so many bytes may need on the slowest link.
func timeFor(bytes int) time.Duration {
	return time.Duration(bytes) * time.Second / slowestLink
}

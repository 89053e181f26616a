package raftnode

import (
	"net"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// failedPeerInterval is the minimum time between two log lines about one unreachable member.
const failedPeerInterval = time.Minute

// failedPeers rate-limits Raft's log lines about unreachable members. Raft retries several times a
// second, and logs every failure.
type failedPeers struct {
	mu     sync.Mutex
	byName map[string]*failedPeer // by the result of peerIn
}

type failedPeer struct {
	logged  time.Time
	skipped int
}

// note counts a failure. One per interval is due to be logged, with the number skipped before it.
func (f *failedPeers) note(name string, now time.Time) (skipped int, due bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	peer := f.byName[name]
	switch {
	case peer == nil:
		if f.byName == nil {
			f.byName = map[string]*failedPeer{}
		}
		f.byName[name] = &failedPeer{logged: now}
		return 0, true
	case now.Sub(peer.logged) < failedPeerInterval:
		peer.skipped++
		return 0, false
	}
	skipped = peer.skipped
	peer.logged, peer.skipped = now, 0
	return skipped, true
}

// anotherKey returns the host whose gossip this node cannot decrypt. Its port varies.
func anotherKey(message string) (host string, is bool) {
	if !strings.Contains(message, "no installed keys could decrypt") {
		return "", false
	}
	_, from, _ := strings.Cut(message, "from=")
	if host, _, err := net.SplitHostPort(strings.TrimSpace(from)); err == nil {
		return host, true
	}
	return from, true
}

// peerIn returns the member that one of Raft's log lines is about: its address, or else its ID.
func peerIn(arguments []any) string {
	for i := 0; i+1 < len(arguments); i += 2 {
		if key := arguments[i]; key != "peer" && key != "target" && key != "server-id" {
			continue
		}
		switch peer := arguments[i+1].(type) {
		case raft.Server:
			return string(peer.Address)
		case raft.ServerAddress:
			return string(peer)
		case raft.ServerID:
			return string(peer)
		}
	}
	return ""
}

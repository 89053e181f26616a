package raftnode

import (
	"sync"

	"github.com/coordd/coordd/transport"
)

// maxLocations is far above the size of any cluster. It bounds what replaced nodes leave behind.
const maxLocations = 1024

// locations remembers where members run. Gossip forgets a node that has been dead for a while,
// which is when operators need its host name most. It is safe for concurrent use.
type locations struct {
	mu     sync.Mutex
	byNode map[string]transport.Member
}

// remember stores the member's location if it has one, and otherwise fills in the last known one.
func (l *locations) remember(member *transport.Member) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if member.Host != "" {
		if l.byNode == nil || len(l.byNode) >= maxLocations {
			l.byNode = map[string]transport.Member{}
		}
		l.byNode[member.NodeID] = *member
	} else if last, known := l.byNode[member.NodeID]; known {
		member.Host, member.Zone = last.Host, last.Zone
		member.RedisAddress, member.HTTPAddress = last.RedisAddress, last.HTTPAddress
	}
}

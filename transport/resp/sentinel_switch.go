package resp

import (
	"context"
	"fmt"
	"time"

	"github.com/coordd/coordd/transport"
)

// switchChannel is where a Sentinel announces a new master. Jedis learns of one in no other way.
var switchChannel = channel{name: "+switch-master"}

// switchPause is how often a node looks who leads, while a client listens on switchChannel.
const switchPause = 50 * time.Millisecond

// followLeader has a goroutine announce new leaders while somebody listens. mu is held.
func (m *messages) followLeader() {
	wanted := len(m.channels[switchChannel]) > 0
	switch {
	case wanted && m.endSwitches == nil:
		ctx, cancel := context.WithCancel(m.server.stopping)
		m.endSwitches = cancel
		known := leaderPlace(m.server.config.Node.Status())
		m.server.connections.Go(func() { m.announceLeaders(ctx, known) })
	case !wanted && m.endSwitches != nil:
		m.endSwitches()
		m.endSwitches = nil
	}
}

// leaderPlace is the leader's address. Its port is 0 while the leader or the address is not known.
func leaderPlace(status transport.Status) (leader place) {
	for _, member := range status.Members {
		if member.Leader {
			leader.host, leader.port = splitAddress(member.RedisAddress)
		}
	}
	return leader
}

func (m *messages) announceLeaders(ctx context.Context, known place) {
	ticker := time.NewTicker(switchPause)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		status := m.server.config.Node.Status()
		leader := leaderPlace(status)
		if leader.port == 0 || leader == known {
			continue
		}
		if known.port == 0 {
			known = leader // clients count the fields
		}
		m.announce(masterNames(status), known, leader)
		known = leader
	}
}

// announce tells each listener under the name that it has asked for, or else under the usual ones.
func (m *messages) announce(usual []string, from, to place) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for c := range m.channels[switchChannel] {
		names := usual
		if asked := c.masterName.Load(); asked != nil {
			names = []string{*asked}
		}
		for _, name := range names {
			c.tell("message", switchChannel.name,
				fmt.Appendf(nil, "%s %s %d %s %d", name, from.host, from.port, to.host, to.port))
		}
	}
}

package resp

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/resp/internal/pubsub"
)

const (
	// switchChannel is where Sentinel announces a new master. Jedis relies on it for failover.
	switchChannel      = "+switch-master"
	leaderPollInterval = 50 * time.Millisecond
)

// announcer controls the goroutine that publishes leader changes on switchChannel.
type announcer struct {
	mu   sync.Mutex
	stop context.CancelFunc // nil while the channel has no subscribers
}

// updateAnnouncer starts or stops that goroutine after subscriptions have changed.
func (s *Server) updateAnnouncer() {
	a := &s.announcer
	a.mu.Lock()
	defer a.mu.Unlock()
	switch needed := s.pubsub.MayReach(switchChannel); {
	case needed && a.stop == nil:
		ctx, cancel := context.WithCancel(s.stopping)
		a.stop = cancel
		leader := leaderOf(s.node.Status())
		s.connections.Go(func() { s.announceLeaders(ctx, leader) })
	case !needed && a.stop != nil:
		a.stop()
		a.stop = nil
	}
}

// leaderOf returns the leader's address. The port is 0 if the leader or its address is unknown.
func leaderOf(status transport.Status) (leader topologyNode) {
	for _, member := range status.Members {
		if member.Leader {
			leader.host, leader.port = splitAddress(member.RedisAddress)
		}
	}
	return leader
}

func (s *Server) announceLeaders(ctx context.Context, previous topologyNode) {
	ticker := time.NewTicker(leaderPollInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		status := s.node.Status()
		leader := leaderOf(status)
		if leader.port == 0 || leader == previous {
			continue
		}
		if previous.port == 0 {
			previous = leader // clients expect five fields
		}
		s.announce(masterNames(status), previous, leader)
		previous = leader
	}
}

// announce notifies each subscriber under the master name that it asked for, or the default names.
func (s *Server) announce(defaults []string, from, to topologyNode) {
	s.pubsub.ForEach(switchChannel, func(sub pubsub.Subscriber, message pubsub.Message) {
		names := defaults
		if name := sub.(*connection).masterName.Load(); name != nil {
			names = []string{*name}
		}
		for _, name := range names {
			message.Payload = fmt.Appendf(nil, "%s %s %d %s %d",
				name, from.host, from.port, to.host, to.port)
			sub.Deliver(message)
		}
	})
}

package transport

import (
	"context"
	"time"
)

// Surveyor is a Node that asks every member of its cluster how it is.
type Surveyor interface {
	// Survey asks all members at once and gives them in the order of the configuration. It waits for
	// a member that does not answer for about a second, and needs no leader. A node without a cluster
	// tells of itself alone.
	Survey(ctx context.Context) []Health
}

// Health is how one member is.
type Health struct {
	Member
	// Status is what it says of itself, without its lists; nil when it did not answer.
	Status *Status
	// RoundTrip is how long the answer took.
	RoundTrip time.Duration
	// Problem says why it did not answer; empty when it did.
	Problem string
}

// Own is a node's report of itself, as it would answer another one.
func (s Status) Own() Health {
	health := Health{Member: Member{NodeID: s.NodeID, Self: true, Gossip: "unknown"}}
	for _, member := range s.Members {
		if member.Self {
			health.Member = member
		}
	}
	health.Host, health.Zone = s.Host, s.Zone
	s.Members, s.Gossip, s.Workers = nil, nil, nil
	health.Status = &s
	return health
}

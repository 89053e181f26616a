package membership

import (
	"context"
	"sync"
	"time"

	"github.com/coordd/coordd/transport/peer"
	"github.com/hashicorp/raft"
)

// watch polls the members on the peer port during one leader term. Gossip has no say in who is
// gone. Only one goroutine may call its methods.
type watch struct {
	manager *Manager
	polls   sync.WaitGroup

	mu      sync.Mutex // guards the fields of the records
	records map[peer.NodeID]*record
}

// record is the history of the polls of one member.
type record struct {
	health  Health
	polling bool
	// These are the starts of the current series of bad polls, or zero. They do not count from the
	// last good poll, or a pause of the leader would make every member look dead.
	silentSince, unreadySince time.Time
	passedOverUntil           time.Time
}

// survey polls the members and returns their states. It does not wait for those that failed their
// last poll, so dead addresses do not slow down a hand-over.
func (w *watch) survey(ctx context.Context) []memberState {
	m := w.manager
	servers := m.Servers()
	var expected sync.WaitGroup
	records := make(map[peer.NodeID]*record, len(servers))
	w.mu.Lock()
	for _, server := range servers {
		target := TargetOf(server)
		r := w.records[target.NodeID]
		if r == nil {
			r = &record{}
		}
		records[target.NodeID] = r
		if r.polling {
			continue
		}
		r.polling = true
		done := func() {}
		if r.silentSince.IsZero() {
			expected.Add(1)
			done = expected.Done
		}
		w.polls.Go(func() {
			defer done()
			w.poll(ctx, target, r)
		})
	}
	w.records = records
	w.mu.Unlock()
	expected.Wait()

	w.mu.Lock()
	defer w.mu.Unlock()
	lasted := func(since time.Time) bool {
		return !since.IsZero() && time.Since(since) > m.config.GoneTimeout
	}
	states, digest := make([]memberState, len(servers)), servers.VotersDigest()
	for i, server := range servers {
		target := TargetOf(server)
		r := records[target.NodeID]
		states[i] = memberState{
			Target: target, Health: r.health,
			voter: server.Suffrage == raft.Voter, leader: target.NodeID == m.self().NodeID,
			current: r.health.VotersDigest == digest,
			silent:  lasted(r.silentSince), lost: lasted(r.unreadySince),
			passedOver: time.Now().Before(r.passedOverUntil),
		}
	}
	return states
}

// passOver prefers the other members to this one, for as long as a few steps may take.
func (w *watch) passOver(id peer.NodeID) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if r := w.records[id]; r != nil {
		r.passedOverUntil = time.Now().Add(3 * w.manager.config.GoneTimeout)
	}
}

func (w *watch) poll(ctx context.Context, target peer.Target, r *record) {
	ctx, cancel := context.WithTimeout(ctx, w.manager.config.LeaderlessTimeout)
	defer cancel()
	asked := time.Now()
	health, err := w.manager.config.Peers.Health(ctx, target)
	w.mu.Lock()
	defer w.mu.Unlock()
	r.polling, r.health.Ready = false, false
	if err == nil {
		r.health = health
	}
	note := func(since *time.Time, good bool) {
		if good {
			*since = time.Time{}
		} else if since.IsZero() {
			*since = asked
		}
	}
	note(&r.silentSince, err == nil)
	note(&r.unreadySince, r.health.Ready)
}

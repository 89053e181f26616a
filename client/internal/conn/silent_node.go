package conn

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/coordd/coordd/internal/syncutil"
)

// Silence does not tell a dead node from a slow cluster, so it is only a reason to ask another
// node. All clients notice a stall together. The delays therefore grow with the number of the
// node's connections, which bounds the rate of handshakes and questions for any number of clients.
const (
	// MinSilence places the first question before the end of a usual election.
	MinSilence = 400 * time.Millisecond
	// SilenceJitter is the longest random addition to MinSilence, for a node with few connections.
	SilenceJitter = 200 * time.Millisecond
	// These allow 4,000 questions or plain connections per second, and 500 TLS handshakes.
	delayPerConnection    = 250 * time.Microsecond
	delayPerTLSConnection = 2 * time.Millisecond
	// A larger fleet can use all the CPU of the nodes when it follows a new leader. Questions about
	// that delay would prolong it, so their rate falls in proportion to the fleet's size.
	largeFleet = 250
	maxSpread  = 3 * time.Minute // a running alarm does not notice that the fleet has shrunk
	// The pause between questions on one connection grows by half.
	firstQuestionPause = 100 * time.Millisecond
	maxQuestionPause   = 400 * time.Millisecond
	// Each silence that ends without a move doubles MinSilence.
	maxSilenceDoublings = 4
	// BackOffMemory is the time without such a silence after which the doubling is forgotten.
	BackOffMemory = 30 * time.Second
)

// ErrNodeLeft ends the attempts at a node that another node has told the client to leave.
var ErrNodeLeft = errors.New("another node reports that this one was replaced or is not ready")

// silenceWatcher asks another node about the nodes of silent connections. It has a goroutine only
// while there are such connections.
type silenceWatcher struct {
	manager *Manager
	cancel  atomic.Pointer[context.CancelFunc] // of the current question
	backOff atomic.Pointer[silenceBackOff]
	resumed atomic.Bool // a silent connection has received something since the last question began

	// fleet is the number of connections that nodes have reported lately. It falls slowly, because
	// a new leader has few connections when the first clients arrive.
	fleet atomic.Int64

	// The Manager's mutex guards the rest.
	running       bool
	subscriptions map[*Conn]bool
	standby       *Conn // to the node that is being asked; only set between two questions
}

type silenceBackOff struct {
	doublings int
	until     time.Time
}

// advisesLeaving reports whether a node's report is a reason to leave another node.
func (n nodeInfo) advisesLeaving(ours nodeInfo) bool {
	if !n.ready || !ours.hasPeers || n.cluster.id != ours.cluster.id || n.id == ours.id ||
		n.term < ours.term {
		return false
	}
	replaced := ours.leader == ours.id && n.term > ours.term && n.leader != "" && n.leader != ours.id
	return replaced || slices.Contains(strings.Split(n.notReady, ","), ours.id)
}

func (w *silenceWatcher) doublings() int {
	if b := w.backOff.Load(); b != nil && time.Now().Before(b.until) {
		return b.doublings
	}
	return 0
}

// limit returns how long a connection to a node may be silent before another node is asked.
func (w *silenceWatcher) limit(node nodeInfo, jitter float64) time.Duration {
	each := delayPerConnection
	if w.manager.config.TLS != nil {
		each = delayPerTLSConnection
	}
	fleet := time.Duration(max(int64(node.connections), w.fleet.Load()))
	spread := min(SilenceJitter+fleet*each*max(fleet, largeFleet)/largeFleet, maxSpread)
	return MinSilence<<w.doublings() + time.Duration(jitter*float64(spread))
}

// subscribe watches the connection of a subscription until it ends.
func (w *silenceWatcher) subscribe(to *Conn) {
	to.watchSilence(w)
	w.manager.mu.Lock()
	defer w.manager.mu.Unlock()
	w.subscriptions[to] = true
}

func (w *silenceWatcher) unsubscribe(to *Conn) {
	w.manager.mu.Lock()
	defer w.manager.mu.Unlock()
	delete(w.subscriptions, to)
}

// record passes the result of a probe to the connections to that node.
func (w *silenceWatcher) record(probed *Conn, node nodeInfo) {
	if node.id == "" {
		return
	}
	probed.setReport(node)
	w.fleet.Store(max(int64(node.connections), w.fleet.Load()*3/4))
	w.manager.mu.Lock()
	defer w.manager.mu.Unlock()
	for subscription := range w.subscriptions {
		if subscription.node.id == node.id {
			subscription.setReport(node)
		}
	}
}

// watchedLocked returns all watched connections. The Manager's mutex must be held.
func (w *silenceWatcher) watchedLocked() []*Conn {
	all := slices.AppendSeq(slices.Clone(w.manager.past), maps.Keys(w.subscriptions))
	if w.manager.shared != nil {
		all = append(all, w.manager.shared)
	}
	return all
}

// start makes sure that the goroutine runs.
func (w *silenceWatcher) start() {
	m := w.manager
	m.mu.Lock()
	defer m.mu.Unlock()
	if !w.running {
		w.running = m.config.Go(w.run)
	}
}

// interrupt ends the current question, whose reason has passed. It does not block.
func (w *silenceWatcher) interrupt() {
	if cancel := w.cancel.Load(); cancel != nil {
		(*cancel)()
	}
}

// takeStandby returns the connection to the node that is being asked, or nil. The caller owns it.
func (w *silenceWatcher) takeStandby() *Conn {
	w.manager.mu.Lock()
	standby := w.standby
	w.standby = nil
	w.manager.mu.Unlock()
	if standby == nil || (standby.Alive() && w.manager.endpoints.pin.is(standby.node.cluster.id)) {
		return standby
	}
	standby.Close()
	return nil
}

func (w *silenceWatcher) setStandby(standby *Conn) {
	w.manager.mu.Lock()
	defer w.manager.mu.Unlock()
	w.standby = standby
}

// run asks until no connection is stuck.
func (w *silenceWatcher) run() {
	round := inquiry{manager: w.manager, pause: firstQuestionPause}
	for {
		ctx, cancel := context.WithCancel(w.manager.ctx)
		w.cancel.Store(&cancel) // before the connections are looked at, so no interrupt is missed
		stuck := w.stuckOrStop(&round)
		if len(stuck) == 0 {
			cancel()
			return
		}
		pause := round.ask(ctx, stuck)
		cancel()
		syncutil.Sleep(w.manager.ctx, pause) // a closed client has no stuck connections
	}
}

// stuckOrStop returns the stuck connections. If there are none, it records the end of run. It backs
// off if a silence has ended after needless questions, also while others last: of many slow
// connections, one is always silent.
func (w *silenceWatcher) stuckOrStop(round *inquiry) []*Conn {
	m := w.manager
	m.mu.Lock()
	stuck := slices.DeleteFunc(w.watchedLocked(), func(one *Conn) bool {
		return m.ctx.Err() != nil || !one.isStuck()
	})
	if ended := w.resumed.Swap(false) || len(stuck) == 0; ended && round.needless {
		round.needless = false
		w.backOff.Store(&silenceBackOff{
			doublings: min(w.doublings()+1, maxSilenceDoublings), until: time.Now().Add(BackOffMemory),
		})
	}
	if len(stuck) > 0 {
		m.mu.Unlock()
		return stuck
	}
	standby := w.standby
	w.running, w.standby = false, nil
	m.mu.Unlock()
	if standby != nil {
		standby.Close()
	}
	return nil
}

// leave moves away from a node. Subscriptions begin again elsewhere, and the calls whose late copy
// is harmless are repeated now. The others keep their connection and their timeout.
func (w *silenceWatcher) leave(node string) {
	m := w.manager
	if shared := m.Current(); shared != nil && shared.lastReport().id == node {
		m.Leave(shared)
		_, _ = m.Shared(m.ctx) // it takes the standby; after a failure, the calls connect again
	}
	m.mu.Lock()
	watched, subscriptions := w.watchedLocked(), maps.Clone(w.subscriptions)
	m.mu.Unlock()
	for _, one := range watched {
		switch {
		case one.lastReport().id != node:
		case subscriptions[one]:
			one.close(ErrNodeLeft)
		case one.retired.Load():
			for _, movable := range one.movableCalls() {
				one.finish(movable, Reply{}, ErrNodeLeft)
			}
		}
	}
}

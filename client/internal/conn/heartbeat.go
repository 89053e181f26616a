package conn

import (
	"context"
	"errors"
	"time"

	"github.com/coordd/coordd/internal/syncutil"
	"github.com/coordd/coordd/transport/resp/wire"
)

const (
	// HeartbeatInterval is how often a subscription is probed.
	HeartbeatInterval = time.Second
	maxSilentBeats    = 3 // intervals without a byte, after which a subscription moves
)

var (
	errSilent   = errors.New("the node has stopped answering")
	pingRequest = wire.AppendRequest(nil, "PING")
)

// Monitor closes the connection of a subscription when its node is silent or its cluster was
// replaced. It calls probe once per interval, which must send a request and wait for the reply. It
// does not block.
func (m *Manager) Monitor(ctx context.Context, to *Conn, probe func()) {
	m.silence.subscribe(to)
	to.serving.Go(func() {
		for syncutil.Sleep(ctx, HeartbeatInterval) && to.Alive() {
			probe()
		}
	})
	to.serving.Go(func() {
		defer m.silence.unsubscribe(to)
		var last uint64
		for silent := 0; silent < maxSilentBeats; silent++ {
			if !syncutil.Sleep(ctx, HeartbeatInterval) {
				return
			}
			if !m.endpoints.pin.is(to.node.cluster.id) {
				to.close(ErrOtherCluster)
				return
			}
			if reads := to.reads.Load(); reads != last || reads%2 == 0 {
				last, silent = reads, -1
			}
		}
		// The subscriber's next request should not have to find this out again.
		if shared := m.Current(); shared != nil && shared.endpoint == to.endpoint {
			m.Leave(shared)
		}
		to.close(errSilent)
	})
}

// MonitorBlocked closes a connection that is blocked in a wait when its node is hung. Such a
// connection cannot carry a probe, so the node is judged by other connections. It returns then, or
// when ctx ends.
func (m *Manager) MonitorBlocked(ctx context.Context, blocked *Conn) {
	for syncutil.Sleep(ctx, ProbeInterval) {
		if shared := m.Current(); shared != nil && shared.endpoint == blocked.endpoint {
			continue // Supervise probes this node
		}
		if m.isHung(ctx, blocked) && ctx.Err() == nil {
			m.endpoints.pass(blocked.endpoint)
			blocked.close(errSilent)
			return
		}
	}
}

// isHung reports whether several handshakes in a row with the node of a connection time out.
func (m *Manager) isHung(ctx context.Context, to *Conn) bool {
	for range maxSilentBeats {
		opened, err := m.endpoints.open(ctx, to.target, false, m.config.Pushed)
		if err == nil {
			opened.Close()
		}
		if !errors.Is(err, context.DeadlineExceeded) {
			return false
		}
	}
	return true
}

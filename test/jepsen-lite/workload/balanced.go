package workload

import (
	"context"
	"fmt"
	"time"

	"github.com/coordd/coordd/test/jepsen-lite/history"
	"github.com/coordd/coordd/transport/resp/wire"
)

// BalancedTTL is the TTL of a BalancedHolder's lock, which is the default of many libraries.
const BalancedTTL = 30 * time.Second

// The notes of a BalancedHolder. Their Value is the address of the node.
const (
	OpBalancedHeld   = "balanced-held"   // an acquire or a renewal, sent at Sent, has succeeded
	OpBalancedFailed = "balanced-failed" // a renewal got an error or no reply
	OpBalancedLost   = "balanced-lost"   // a renewal found that the lock was gone
)

const (
	renewalInterval = BalancedTTL / 3
	redialPause     = 100 * time.Millisecond
)

// BalancedHolder holds a lock as ioredis or Lettuce does behind a round-robin TCP load balancer
// without health checks. It keeps its connection whatever the replies are, and does not retry a
// refused renewal. Only if the connection is closed does it reach the next node, and send the
// unanswered request again.
type BalancedHolder struct {
	Redis  Redis
	Record *history.Recorder
	Key    string
	// Node is the index in Redis.Addresses of the node that it is connected to.
	Node int

	conn       *connection
	unanswered int
}

// Acquire takes the lock. Unless it fails, Hold must follow.
func (h *BalancedHolder) Acquire(ctx context.Context) error {
	// The key is unique, and without NX the request can be sent twice.
	if note := h.set(ctx); note.Op != OpBalancedHeld {
		h.disconnect()
		return fmt.Errorf("cannot acquire %s: %s", h.Key, note.Error)
	}
	return nil
}

// Hold renews the lock at a third of its TTL, and a last time when stop is closed.
func (h *BalancedHolder) Hold(ctx context.Context, stop <-chan struct{}) {
	defer h.disconnect()
	ticker := time.NewTicker(renewalInterval)
	defer ticker.Stop()
	for last := false; !last; {
		select {
		case <-ticker.C:
		case <-stop:
			last = true
		}
		h.set(ctx, "IFEQ", h.Key)
	}
}

// set sends one SET and records its result.
func (h *BalancedHolder) set(ctx context.Context, condition ...string) history.Event {
	ctx, cancel := context.WithTimeout(ctx, renewalInterval)
	defer cancel()
	note := history.Event{Op: OpBalancedFailed, Key: h.Key, Sent: history.Now()}
	request := append([]string{"SET", h.Key, h.Key, "PX", milliseconds(BalancedTTL)}, condition...)
	switch reply, err := h.do(ctx, request); {
	case err != nil:
		note.Error = err.Error()
	case reply.Type == wire.Error:
		note.Error = string(reply.Text)
	case reply.Type == wire.Status:
		note.Op = OpBalancedHeld
	default:
		note.Op = OpBalancedLost
	}
	note.Value = h.Redis.Addresses[h.Node]
	h.Record.Note(note)
	return note
}

func (h *BalancedHolder) do(ctx context.Context, request []string) (wire.Value, error) {
	for ctx.Err() == nil {
		if h.conn == nil {
			h.conn = h.Redis.dial(h.Redis.Addresses[h.Node], DefaultPatience)
		}
		if h.conn != nil {
			h.conn.send(DefaultPatience, request...)
			if reply, err := h.receive(ctx); err == nil || ctx.Err() != nil {
				return reply, err
			}
		}
		h.disconnect()
		h.Node = (h.Node + 1) % len(h.Redis.Addresses)
		time.Sleep(redialPause)
	}
	return wire.Value{}, ctx.Err()
}

// receive skips the replies to requests that have timed out.
func (h *BalancedHolder) receive(ctx context.Context) (reply wire.Value, err error) {
	for h.unanswered++; h.unanswered > 0; h.unanswered-- {
		var open bool
		select {
		case reply, open = <-h.conn.replies:
			if !open {
				return reply, errClosed
			}
		case <-ctx.Done():
			return reply, ctx.Err()
		}
	}
	return reply, nil
}

func (h *BalancedHolder) disconnect() {
	if h.conn != nil {
		h.conn.close()
		h.conn, h.unanswered = nil, 0
	}
}

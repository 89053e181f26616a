package dependencies

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/coordd/coordd/internal/testkit"
	"github.com/coordd/coordd/internal/testkit/respclient"
	"github.com/coordd/coordd/transport/resp/wire"
)

const (
	// lockTTL is also the default TTL of the commands.
	lockTTL       = 10 * time.Second
	renewInterval = 500 * time.Millisecond
	replyTimeout  = 2 * time.Second
)

// redisHolder renews a lock and increments a counter. After any error it moves to the next node.
type redisHolder struct {
	name      string
	addresses []string
	next      int
	count     int64

	mu      sync.Mutex
	written []time.Time
	lost    bool
	wrong   error // the counter went back
}

func (h *redisHolder) run(ctx context.Context) {
	for ; ctx.Err() == nil; h.next++ {
		conn, err := respclient.Dial(h.addresses[h.next%len(h.addresses)], replyTimeout)
		if err == nil {
			for h.renew(conn) && testkit.Sleep(ctx, renewInterval) == nil {
				continue
			}
			_ = conn.Close()
		}
		_ = testkit.Sleep(ctx, renewInterval/5)
	}
}

// renew acquires the lock again if it was lost, so that writes continue.
func (h *redisHolder) renew(conn *respclient.Conn) (ok bool) {
	ttl := fmt.Sprint(lockTTL.Milliseconds())
	replies, err := conn.Pipeline([]string{"SET", h.name, "held", "PX", ttl, "GET"},
		[]string{"INCR", h.name + ":count"})
	if err != nil || replies[0].Err() != nil {
		return false
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.lost = h.lost || len(h.written) > 0 && replies[0].Type != wire.Bulk
	h.written = append(h.written, time.Now())
	if replies[1].Err() != nil {
		return false
	}
	if replies[1].Integer <= h.count {
		h.wrong = fmt.Errorf("a counter went from %d to %d", h.count, replies[1].Integer)
	}
	h.count = replies[1].Integer
	return true
}

func (h *redisHolder) result() (written []time.Time, lost bool, wrong error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.written), h.lost, h.wrong
}

// longestPause returns the longest time between from and until that contains none of the times.
func longestPause(times []time.Time, from, until time.Time) (longest time.Duration) {
	slices.SortFunc(times, time.Time.Compare)
	for _, at := range times {
		if at.After(from) && at.Before(until) {
			longest, from = max(longest, at.Sub(from)), at
		}
	}
	return max(longest, until.Sub(from))
}

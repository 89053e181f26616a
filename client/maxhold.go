package client

import (
	"context"
	"sync/atomic"

	"github.com/coordd/coordd/client/internal/conn"
	"github.com/coordd/coordd/client/internal/lifecycle"
	"github.com/coordd/coordd/transport/resp/wire"
)

// refreshReading gets a recent reading for a new grant with a MaxHold. The allowance for clock
// drift grows with the age of the reading, and that of the last keepalive could use up the hold.
func (s *Session) refreshReading(ctx context.Context, a *acquisition, grant wire.Value) {
	limit, f := a.options.maxHold, wire.FieldsOf(grant)
	// A named owner may get an existing hold, which was requested before this acquire was sent.
	if until := f.Number("until_ms"); until != 0 && !a.named {
		requested := until - limit.Milliseconds() - f.Number("waited_ms")
		s.withState(func(state *sessionState) {
			state.AddReading(lifecycle.Reading{Sent: a.sent, CommittedMs: requested})
		})
	}
	known := callState(s, (*sessionState).BestReading)
	// A keepalive costs the holder a round trip, so it must gain a noticeable part of the hold.
	granted := f.Number("until_ms") - limit.Milliseconds()
	if granted-known.CommittedMs <= limit.Milliseconds()/4 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, limit/2)
	defer cancel()
	if s.client.work(func() {
		defer cancel()
		// If this fails, the old reading remains safe.
		_ = s.exchange(new(atomic.Pointer[conn.Conn]), s.sendKeepalive)
	}) {
		<-ctx.Done()
	}
}

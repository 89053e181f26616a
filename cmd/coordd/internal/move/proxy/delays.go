package proxy

import (
	"crypto/tls"
	"net"
	"strconv"
	"time"

	"github.com/coordd/coordd/internal/pause"
)

// While the proxy holds an unlock up, its client may repeat it on another connection and acquire
// the lock again. The proxy therefore reports such a delay to the node, which treats it as its own.

// delays is what a connection knows about the delay of its current request. Times are those of the
// proxy's pause.Monitor.
type delays struct {
	reader      *pause.Reader
	arrival     time.Duration
	slowDialEnd time.Duration // of the last dial that took longer than pause.LongThreshold
	// reportedTo is the upstream at which the delay of a request is in effect, or nil. That request
	// arrived at reportedArrival.
	reportedTo      *upstream
	reportedArrival time.Duration
}

func newDelays(pauses *pause.Monitor, client net.Conn) delays {
	accepted := client
	if secure, is := client.(*tls.Conn); is {
		accepted = secure.NetConn()
	}
	return delays{reader: pauses.NewReader(client, accepted), slowDialEnd: pause.Never}
}

// minLongDelay exceeds pause.LongThreshold by more than a node's errors of measurement.
const minLongDelay = pause.LongThreshold + 200*time.Millisecond

// reportedArrival dates a request from its packet. MOVE.DELAYED has only one number, so the age of
// a request from the end of a long pause is raised until it also protects keys without a TTL.
func reportedArrival(a pause.Arrival, longPauseEnd time.Duration) time.Duration {
	if a.At < longPauseEnd {
		return max(a.At, min(a.Best(), longPauseEnd-minLongDelay))
	}
	return a.Best()
}

// recordDial takes the start of a dial that has just ended. A dial of up to a second is not
// reported, because it may only have waited for a distant or busy node.
func (c *connection) recordDial(began time.Duration) {
	if now := c.proxy.pauses.Now(); now-began > pause.LongThreshold {
		c.delays.slowDialEnd = now
	}
}

// reportDelay sends MOVE.DELAYED before a request that has waited through a pause or a slow dial,
// and again before the next request that has not.
func (c *connection) reportDelay(to *upstream, permit *permit) error {
	d, pauses := &c.delays, c.proxy.pauses
	// A switch grants all copied keys anew, and a release that has waited for it must still work.
	now, arrival := pauses.Now(), max(d.arrival, permit.switchedAt)
	delayed := arrival < max(pauses.ResumedAt(), d.slowDialEnd)
	var milliseconds int64
	switch {
	case delayed && (d.reportedTo != to || d.reportedArrival != arrival):
		d.reportedTo, d.reportedArrival, milliseconds = to, arrival, (now - arrival).Milliseconds()
	case !delayed && d.reportedTo == to:
		d.reportedTo = nil
	default:
		return nil
	}
	argv := words("MOVE.DELAYED", strconv.FormatInt(milliseconds, 10))
	return c.send(to, argv, expectation{stateless: true, optional: true, own: &ownReply{
		accepted: func([]byte) {},
		refused:  func(refusal) {}, // the request then runs without the check
	}})
}

//go:build linux || darwin || freebsd

package pause

import (
	"io"
	"net"
	"testing"
	"time"
)

// gapFixture has one peer, whose packets the test dates, and one client.
type gapFixture struct {
	*fixture
	heard  time.Duration
	client net.Conn
	reader *Reader
}

func newGapFixture(t *testing.T) *gapFixture {
	f := &gapFixture{fixture: newFixture(t)}
	peer := new(net.TCPConn)
	f.packetAges = func(socket net.Conn) (packetAges, bool) {
		age := time.Duration(f.clock.Load()) - f.heard
		return packetAges{data: age, acknowledgment: age}, socket == peer
	}
	t.Cleanup(f.WatchPeer(peer))
	f.connect()
	f.run(time.Minute, true)
	return f
}

func (f *gapFixture) connect() {
	f.client = f.dial()
	_, f.reader = f.accept()
}

// run does what Monitor.Run does in a time.
func (f *gapFixture) run(length time.Duration, hears bool) {
	for range length / Interval {
		f.skipTime(Interval)
		if hears {
			f.heard = f.Now()
		}
		f.checkPeers(f.Now())
	}
	f.countBacklogs()
}

func (f *gapFixture) wantDoubt(what string, want time.Duration) {
	f.t.Helper()
	f.write(f.client, 1)
	_, err := io.ReadFull(f.reader, make([]byte, 1))
	f.check(err)
	if got := f.reader.Date(0).Doubt; got != want {
		f.t.Errorf("%s: the doubt is %s, want %s", what, got, want)
	}
}

func TestOnlyFirstInputAfterGapDatesFromIt(t *testing.T) {
	for _, length := range []time.Duration{minGap + Interval, time.Minute} {
		f := newGapFixture(t)
		f.run(length, false)
		f.run(time.Second, true)
		f.wantDoubt("first input", length+time.Second)
		f.run(burstTime, true)
		f.wantDoubt("end of the burst", length+time.Second+burstTime)
		f.run(Interval, true)
		f.wantDoubt("after the burst", 0)
		f.connect()
		f.wantDoubt("new connection", 0)
	}
}

func TestShortSilenceIsNoGap(t *testing.T) {
	f := newGapFixture(t)
	f.run(minGap-Interval, false)
	f.run(Interval, true)
	f.wantDoubt("first input", 0)
}

func TestRetransmissionsEndAfterTwiceTheGap(t *testing.T) {
	const length, window = 2 * time.Second, 5 * time.Second
	for wait, want := range map[time.Duration]time.Duration{
		window - Interval: length + window - Interval, window: 0,
	} {
		f := newGapFixture(t)
		f.run(length-Interval, false)
		f.run(Interval+wait, true)
		f.wantDoubt(wait.String(), want)
	}
}

func TestPauseIsGapOnlyIfKernelHeardNoPeer(t *testing.T) {
	const length = 2 * time.Second
	for packet, isGap := range map[time.Duration]bool{
		0: true, pauseEdge: true, pauseEdge + 1: false,
		length - pauseEdge - 1: false, length - pauseEdge: true,
	} {
		f := newGapFixture(t)
		f.heard += packet
		f.skipTime(length)
		f.run(Interval, true)
		var want time.Duration
		if isGap {
			want = length + Interval
		}
		f.wantDoubt("packet after "+packet.String(), want)
	}
}

package resp

import (
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"time"

	"github.com/coordd/coordd/transport/resp/wire"
)

// slowCommand is how long a command may run before the server starts to check whether its client is
// still there, and how often it looks once it has read ahead as much as it may.
const slowCommand = 250 * time.Millisecond

// hangupWatch notices while a command runs that its client has gone; then the connection's context
// is cancelled. It reads ahead, and what it reads stays in the buffer for later. A client that
// sends more than may be read ahead is busy, not gone: from then on the watch asks the system
// instead.
//
// A client that has closed only its sending side, as nc -N does, cannot be told from one that has
// closed both. As in Redis, the end of input ends a blocking wait, and other commands get a reply.
//
// The read deadline belongs to whichever goroutine reads: it sets the deadline before it reads, and
// relies on nothing that an earlier reader has left. Others only move it into the past, to make the
// reader look around. So the end of a watch cannot end the next one, and neither can a server that
// stops.
type hangupWatch struct {
	c     *connection
	ended chan struct{} // a look that was under way when the watch was stopped is over

	mu      sync.Mutex // orders what stop does to the deadline and the timer after what a look does
	timer   *time.Timer
	stopped bool
	blocked bool // the client is in a blocking wait; constant from start to stop

	hungUp bool // set by a look; stop's caller may read it
	took   bool // likewise: bytes were read
}

func (w *hangupWatch) init(c *connection) {
	w.c = c
	w.ended = make(chan struct{}, 1)
}

// start watches a running command once it has become slow. stop must follow.
func (w *hangupWatch) start() { w.startAfter(slowCommand, false) }

// startBlocked watches a blocking wait. stop must follow.
func (w *hangupWatch) startBlocked() { w.startAfter(0, true) }

func (w *hangupWatch) startAfter(delay time.Duration, blocked bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stopped, w.blocked = false, blocked
	if w.timer == nil {
		w.timer = time.AfterFunc(delay, w.look)
		return
	}
	w.timer.Reset(delay)
}

// stop ends the watch and waits for its end, so that the reader is free again. It reports whether
// the client has hung up.
func (w *hangupWatch) stop() bool {
	if w.interrupt() {
		<-w.ended
	}
	if w.hungUp {
		w.c.dropped = true
	}
	return w.hungUp
}

// interrupt tells the watch to end. It reports whether a look is under way, which then signals
// ended.
func (w *hangupWatch) interrupt() (looking bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.timer.Stop() {
		return false
	}
	w.stopped = true
	w.c.wake()
	return true
}

// tookBytes reports whether watches have read bytes since it was last asked: then there may be
// whole requests that were not looked for yet.
func (w *hangupWatch) tookBytes() bool {
	took := w.took
	w.took = false
	return took
}

// look reads until the client has gone, the watch is stopped, or enough is read ahead.
func (w *hangupWatch) look() {
	for w.mayRead() {
		err := w.c.requests.Extend()
		switch {
		case err == nil:
			w.took = true
			continue
		case errors.Is(err, os.ErrDeadlineExceeded):
			continue // the watch was stopped; or the server stops, and the client may still hang up
		case errors.Is(err, wire.ErrAhead) && (!w.blocked || !peerGone(w.c.net)),
			errors.Is(err, io.EOF) && !w.blocked && canHalfClose(w.c.net):
			if w.lookLater() {
				return
			}
			continue
		}
		w.hungUp = true
		w.c.cancel()
		break
	}
	w.ended <- struct{}{}
}

func canHalfClose(conn net.Conn) bool {
	_, ok := conn.(interface{ CloseWrite() error })
	return ok
}

// mayRead gives the look a deadline of its own, unless the watch was stopped.
func (w *hangupWatch) mayRead() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.stopped {
		_ = w.c.net.SetReadDeadline(time.Time{}) // when it fails the read does too
	}
	return !w.stopped
}

// lookLater has the timer look again, unless the watch was stopped.
func (w *hangupWatch) lookLater() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.stopped {
		w.timer.Reset(slowCommand)
	}
	return !w.stopped
}

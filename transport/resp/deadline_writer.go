package resp

import (
	"net"
	"sync/atomic"
	"time"
)

// deadlineWriter gives each write a time limit, so that a client that does not read cannot hold its
// goroutine for ever. A limit that has at least half of its time left serves for the next write
// too, since moving it costs about as much as a write of a reply.
type deadlineWriter struct {
	net.Conn
	timeout time.Duration
	until   time.Time
	begun   atomic.Int64 // when the write under way began, as Unix time in ns; 0 without one
}

func (w *deadlineWriter) Write(p []byte) (int, error) {
	now := time.Now()
	w.begun.Store(now.UnixNano())
	defer w.begun.Store(0)
	if w.until.Sub(now) < w.timeout/2 {
		w.until = now.Add(w.timeout)
		if err := w.SetWriteDeadline(w.until); err != nil {
			return 0, err
		}
	}
	return w.Conn.Write(p)
}

// hangs is how long the write under way has lasted. It may be called from any goroutine.
func (w *deadlineWriter) hangs() time.Duration {
	begun := w.begun.Load()
	if begun == 0 {
		return 0
	}
	return time.Since(time.Unix(0, begun))
}

// giveUp ends the write under way as if its time were over. It may be called from any goroutine.
func (w *deadlineWriter) giveUp() { _ = w.SetWriteDeadline(time.Unix(1, 0)) }

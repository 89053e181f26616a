package resp

import (
	"net"
	"sync/atomic"
	"time"
)

// deadlineWriter sets a deadline for writes, so a client that does not read cannot block its
// goroutine forever. A deadline with at least half of the timeout left is reused, because setting
// one costs about as much as writing a reply.
type deadlineWriter struct {
	net.Conn
	timeout  time.Duration
	deadline time.Time
	started  atomic.Int64 // start of the current write as Unix time in ns; 0 between writes
}

func (w *deadlineWriter) Write(p []byte) (int, error) {
	now := time.Now()
	w.started.Store(now.UnixNano())
	defer w.started.Store(0)
	if w.deadline.Sub(now) < w.timeout/2 {
		w.deadline = now.Add(w.timeout)
		if err := w.SetWriteDeadline(w.deadline); err != nil {
			return 0, err
		}
	}
	return w.Conn.Write(p)
}

// blockedFor returns the duration of the current write. It may be called from any goroutine.
func (w *deadlineWriter) blockedFor() time.Duration {
	started := w.started.Load()
	if started == 0 {
		return 0
	}
	return time.Since(time.Unix(0, started))
}

// abort makes the current write time out. It may be called from any goroutine.
func (w *deadlineWriter) abort() { _ = w.SetWriteDeadline(time.Unix(1, 0)) }

package pause

import (
	"crypto/tls"
	"net"
	"time"
)

// acceptTime is how long a resumed process may need to accept the first waiting connection.
const acceptTime = 500 * time.Millisecond

type listener struct {
	net.Listener
	monitor  *Monitor
	handled  *period // no connection from this pause or an earlier one is waiting
	draining bool    // connections have been waiting ever since the pause after handled
}

// Listen returns a listener whose connections record when their input arrived; see NewReader. Only
// one goroutine may call its Accept. TLS belongs on top of it: a *tls.Conn from inner is returned
// unchanged, and its input dates from when it is read.
func (m *Monitor) Listen(inner net.Listener) net.Listener {
	m.Now()
	return &listener{Listener: inner, monitor: m, handled: m.latest.Load()}
}

// Accept implements net.Listener.
func (l *listener) Accept() (net.Conn, error) {
	socket, err := l.Listener.Accept()
	if _, secured := socket.(*tls.Conn); secured || err != nil {
		return socket, err
	}
	now := l.monitor.Now()
	if !l.draining {
		l.skipPastPauses(now)
	}
	accepted := l.monitor.wrapConn(socket, l.handled)
	if latest := l.monitor.latest.Load(); latest != l.handled {
		waiting, known := hasWaitingConn(l.Listener)
		l.draining = waiting
		if known && !waiting {
			l.handled = latest
		}
	}
	return accepted, nil
}

// skipPastPauses skips the pauses after which the process has run for at least acceptTime.
func (l *listener) skipPastPauses(now time.Duration) {
	for p := l.handled.next.Load(); p != nil; p = p.next.Load() {
		ranUntil := now
		if next := p.next.Load(); next != nil {
			ranUntil = next.start
		}
		if ranUntil-p.end >= acceptTime {
			l.handled = p
		}
	}
}

package relay

import (
	"bytes"
	"net"
	"time"

	"github.com/coordd/coordd/internal/testkit/precise"
)

// maxChunks is how many reads may be in transit in one direction before the sender has to wait.
const maxChunks = 1024

// chunk is the result of one read, and the time at which to deliver it.
type chunk struct {
	data []byte
	err  error
	due  time.Time
}

// forwardDelayed is forward with a delay. It keeps reading while earlier bytes are in transit, so
// the delays of consecutive writes overlap as they do on a network.
func (r *Relay) forwardDelayed(from, to net.Conn, d Direction) {
	timer, err := precise.NewTimer()
	if err != nil {
		_ = to.Close()
		return
	}
	defer timer.Close()
	chunks, done := make(chan chunk, maxChunks), make(chan struct{})
	defer close(done)
	r.serving.Go(func() {
		buffer := make([]byte, bufferBytes)
		for err := error(nil); err == nil; {
			var n int
			n, err = from.Read(buffer)
			select {
			case chunks <- chunk{bytes.Clone(buffer[:n]), err, time.Now().Add(r.delay)}:
			case <-done:
				return
			}
		}
	})
	r.forward(delayedConn{from, chunks, timer}, to, d)
}

// delayedConn reads chunks when they are due.
type delayedConn struct {
	net.Conn
	chunks <-chan chunk
	timer  *precise.Timer
}

// Read needs a buffer of bufferBytes, and must not be called again after an error.
func (c delayedConn) Read(buffer []byte) (int, error) {
	next := <-c.chunks
	if err := c.timer.SleepUntil(next.due); err != nil {
		return 0, err
	}
	return copy(buffer, next.data), next.err
}

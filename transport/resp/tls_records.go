package resp

import (
	"crypto/tls"
	"time"
)

const (
	// maxRecordsBytes is how much readMoreRecords collects: as much as one read without TLS.
	maxRecordsBytes = 64 << 10
	// recordsTimeout bounds the wait for the rest of a record whose beginning has arrived.
	recordsTimeout = 5 * time.Millisecond
)

// readMoreRecords adds the TLS records that have already arrived to those of the last read. A read
// returns only one record, which is at most one write of the client. With slow commits, a shared
// connection would otherwise run only maxConcurrentBatches of those writes in each.
func (c *connection) readMoreRecords() {
	if _, secured := c.net.(*tls.Conn); !secured || !c.overlap.allowed || !hasUnreadBytes(c.net) {
		return
	}
	// This may replace a wake-up, but the next fill checks for its causes. It also gets any lasting
	// error again.
	err := c.net.SetReadDeadline(time.Now().Add(recordsTimeout))
	for err == nil && c.requests.Buffered() < maxRecordsBytes && hasUnreadBytes(c.net) {
		err = c.requests.Extend()
	}
}

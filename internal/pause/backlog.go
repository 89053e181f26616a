package pause

import (
	"encoding/binary"
	"time"
)

// backlog is the input that was found in a socket after a pause.
type backlog struct {
	size, left int           // in bytes
	since      time.Duration // the start of the pause
	packet     time.Duration // when the last byte arrived, or Never
	oneRecord  bool          // see input; it is known after the first take
}

// take dates the next bytes of the backlog.
func (b *backlog) take(data []byte) input {
	if b.left == b.size {
		b.oneRecord = tlsRecordSize(data) == b.size
	}
	b.left -= len(data)
	if b.left > 0 {
		return input{arrival: b.since, packet: Never}
	}
	return input{arrival: b.since, packet: b.packet, oneRecord: b.oneRecord}
}

// tlsRecordSize returns the size of the record of application data that data begins with, or 0.
func tlsRecordSize(data []byte) int {
	const headerSize, applicationData = 5, 23
	if len(data) < headerSize || data[0] != applicationData {
		return 0
	}
	return headerSize + int(binary.BigEndian.Uint16(data[3:]))
}

// lastPacket returns when the last of the socket's unread bytes arrived, or Never if that is not
// known.
func (c *conn) lastPacket(p *period, unread int) time.Duration {
	now := c.monitor.clock()
	age, known := c.monitor.packetAge(c.Conn)
	if !known || countUnread(c.Conn) != unread {
		return Never
	}
	// A virtual machine that resumes gets all the packets that its host has kept for it.
	if at := now - age; p.end != p.longEnd || at < p.end-Interval {
		return at
	}
	return Never
}

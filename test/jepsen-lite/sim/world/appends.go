package world

import (
	"encoding/binary"
	"net"
	"sync/atomic"
)

// The counts that show whether a campaign has exercised the append pipeline.
const (
	pipelinedAppends = "appends sent while others were in flight"
	mergedAppends    = "appends merged by a follower"
)

// More constants of the frames of package peer. The ID follows the method.
const (
	kindResponse = 2
	methodAppend = 6
	frameHeader  = frameLength + 2 + 8
)

// appendCounter counts the appends on a connection that a node has dialed.
type appendCounter struct {
	net.Conn
	count    func(what string)
	inFlight atomic.Int64
}

func (c *appendCounter) Write(data []byte) (int, error) {
	eachAppend(data, kindRequest, func(uint64) {
		if c.inFlight.Add(1) > 1 {
			c.count(pipelinedAppends)
		}
	})
	return c.Conn.Write(data)
}

func (c *appendCounter) Read(buffer []byte) (int, error) {
	n, err := c.Conn.Read(buffer)
	eachAppend(buffer[:n], kindResponse, func(requests uint64) {
		for c.inFlight.Add(-int64(requests)); requests > 1; requests-- {
			c.count(mergedAppends)
		}
	})
	return n, err
}

// eachAppend calls visit with the ID of each append frame of a kind, among the whole frames at the
// start of data.
func eachAppend(data []byte, kind byte, visit func(id uint64)) {
	for len(data) >= frameHeader {
		size := frameLength + int(binary.BigEndian.Uint32(data))
		if size < frameHeader || size > len(data) {
			return
		}
		if data[frameLength] == kind && data[frameLength+1] == methodAppend {
			visit(binary.BigEndian.Uint64(data[frameLength+2:]))
		}
		data = data[size:]
	}
}

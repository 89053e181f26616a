package peer

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/hashicorp/raft"
)

// errUnframed says that a node is of a release that takes Raft's requests only as the library
// writes them. Nothing was sent.
var errUnframed = errors.New("the node takes no Raft requests in frames")

// raftConn carries requests of Raft in frames, one at a time.
type raftConn struct {
	conn   *trackedConn
	reader *bufio.Reader
	buffer []byte // for the next write
}

func newRaftConn(conn *trackedConn) *raftConn {
	return &raftConn{conn: conn, reader: bufio.NewReader(conn)}
}

// send writes what the buffer holds.
func (c *raftConn) send() error {
	_, err := c.conn.Write(c.buffer)
	c.buffer = recycle(c.buffer)
	return err
}

// exchange sends a request and reads the frame that answers it. The timeout is beside the time that
// the bytes of the request need.
func (c *raftConn) exchange(asks method, request any, timeout time.Duration) (frame, error) {
	c.buffer = appendRaftFrame(c.buffer, frameRequest, asks, request)
	if err := c.conn.SetDeadline(time.Now().Add(timeout + timeFor(len(c.buffer)))); err != nil {
		return frame{}, err
	}
	if err := c.send(); err != nil {
		return frame{}, err
	}
	f, err := readFrame(c.reader)
	if err == nil && (f.method != asks || f.kind != frameAnswer && f.kind != frameError) {
		err = fmt.Errorf("a frame of kind %d and method %d answers no request", f.kind, f.method)
	}
	return f, err
}

// askRaft sends a request of Raft to another node, and fills in its response. A node of an older
// release is asked through the library.
func askRaft[Request, Response any](
	s *raftStreams, asks method,
	library func(raft.ServerID, raft.ServerAddress, *Request, *Response) error,
	id raft.ServerID, address raft.ServerAddress, request *Request, response *Response,
) error {
	err := s.call(Target{NodeID: NodeID(id), Address: string(address)}, asks, request, response)
	if errors.Is(err, errUnframed) {
		return library(id, meant(id, address), request, response)
	}
	return err
}

// call sends a request. An idle connection may have ended with the other node's process, so a
// request that fails on one is sent again on the next. Raft's requests may safely arrive twice.
func (s *raftStreams) call(to Target, asks method, request, response any) error {
	for {
		c, reused, err := s.take(to)
		if err != nil {
			return err
		}
		answer, err := c.exchange(asks, request, s.port.timeouts.Request)
		if err != nil && reused && !errors.Is(err, os.ErrDeadlineExceeded) {
			_ = c.conn.Close()
			continue
		}
		if err == nil && answer.kind == frameAnswer {
			err = decodeRaft(answer.payload, response)
		}
		if err != nil {
			_ = c.conn.Close()
			return err
		}
		s.keep(to, c)
		if answer.kind == frameError {
			return errors.New(string(answer.payload))
		}
		return nil
	}
}

// take gives an idle connection, or a new one.
func (s *raftStreams) take(to Target) (c *raftConn, reused bool, err error) {
	s.mu.Lock()
	unframed, idle := s.unframed[to.NodeID], s.idle[to]
	if !unframed && len(idle) > 0 {
		defer s.mu.Unlock()
		s.idle[to] = idle[:len(idle)-1]
		return idle[len(idle)-1], true, nil
	}
	s.mu.Unlock()
	if unframed {
		return nil, false, errUnframed
	}
	conn, err := s.open(to, s.port.timeouts.Request, true)
	if err != nil {
		return nil, false, err
	}
	if !conn.framed {
		_ = conn.Close()
		return nil, false, errUnframed
	}
	return newRaftConn(conn), false, nil
}

// keep puts a connection by for the next request.
func (s *raftStreams) keep(to Target, c *raftConn) {
	s.mu.Lock()
	room := len(s.idle[to]) < raftPool && !s.ended()
	if room {
		s.idle[to] = append(s.idle[to], c)
	}
	s.mu.Unlock()
	if !room {
		_ = c.conn.Close()
	}
}

// open dials a node for Raft. Each handshake tells anew whether the node takes frames, since it may
// have been replaced by another release.
func (s *raftStreams) open(to Target, timeout time.Duration, framed bool) (*trackedConn, error) {
	if s.ended() {
		return nil, raft.ErrTransportShutdown
	}
	ctx, cancel := context.WithTimeout(s.port.ctx, timeout)
	defer cancel()
	conn, _, err := s.port.dial(ctx, to, PurposeRaft, framed)
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.unframed[to.NodeID] = !conn.framed; conn.framed {
		delete(s.unframed, to.NodeID)
	}
	return conn, nil
}

// serve answers the requests that another node sends in frames, until the connection ends.
func (s *raftStreams) serve(conn *trackedConn) {
	defer func() { _ = conn.Close() }()
	for c := newRaftConn(conn); !s.ended(); {
		f, err := readFrame(c.reader)
		if err != nil {
			return
		}
		request, err := decodeRaftRequest(f)
		if err != nil {
			s.port.logger.Warn("a Raft connection was closed", "peer", conn.remote.NodeID, "reason", err)
			return
		}
		if answer := s.handle(raft.RPC{Command: request}); answer.Error != nil {
			text := []byte(answer.Error.Error())
			c.buffer = appendFrame(c.buffer, frame{kind: frameError, method: f.method, payload: text})
		} else {
			c.buffer = appendRaftFrame(c.buffer, frameAnswer, f.method, answer.Response)
		}
		if s.ended() || c.send() != nil {
			return
		}
	}
}

package peer

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"
)

// raftCoder encodes or decodes a Raft message as the payload of a frame. The same code serves both
// directions, so they cannot diverge. Numbers are unsigned varints, and byte strings are prefixed
// with their length.
type raftCoder struct {
	bytes   []byte // written so far, or left to read
	reading bool
	broken  bool // the input is invalid; all later fields stay zero
}

// minEntryBytes is the encoded size of an entry whose six fields are zero.
const minEntryBytes = 6

// maxFrameEntries limits the memory that a frame can allocate.
const maxFrameEntries = 4096

var errRaftMessage = errors.New("a Raft message is truncated or has trailing bytes")

// appendRaftFrame appends the frame of a request or response to buffer.
func appendRaftFrame(buffer []byte, kind frameKind, rpcMethod method, message any) []byte {
	return appendRaftMessage(buffer, frame{kind: kind, method: rpcMethod}, message)
}

// appendRaftMessage is appendRaftFrame for a given header, which must have no payload.
func appendRaftMessage(buffer []byte, head frame, message any) []byte {
	c := raftCoder{bytes: appendFrame(buffer, head)}
	c.message(message)
	binary.BigEndian.PutUint32(c.bytes[len(buffer):], uint32(len(c.bytes)-len(buffer)-frameLengthSize))
	return c.bytes
}

// decodeRaft decodes payload into message, which then aliases payload.
func decodeRaft(payload []byte, message any) error {
	c := raftCoder{bytes: payload, reading: true}
	c.message(message)
	if c.broken || len(c.bytes) > 0 {
		return errRaftMessage
	}
	return nil
}

// decodeRaftRequest decodes the request in a frame.
func decodeRaftRequest(f frame) (request any, err error) {
	switch {
	case f.kind != frameRequest && f.kind != frameNotice:
		return nil, fmt.Errorf("a frame of kind %d is not a request", f.kind)
	case f.method == methodAppend:
		request = &raft.AppendEntriesRequest{}
	case f.method == methodVote:
		request = &raft.RequestVoteRequest{}
	case f.method == methodPreVote:
		request = &raft.RequestPreVoteRequest{}
	case f.method == methodTakeOver:
		request = &raft.TimeoutNowRequest{}
	default:
		return nil, fmt.Errorf("method %d is not a Raft method", f.method)
	}
	return request, decodeRaft(f.payload, request)
}

func (c *raftCoder) message(message any) {
	switch m := message.(type) {
	case *raft.AppendEntriesRequest:
		c.header(&m.RPCHeader)
		c.numbers(&m.Term, &m.PrevLogEntry, &m.PrevLogTerm, &m.LeaderCommitIndex)
		c.blob(&m.Leader) //nolint:staticcheck // Raft still fills it
		c.entries(&m.Entries)
	case *raft.AppendEntriesResponse:
		c.header(&m.RPCHeader)
		c.numbers(&m.Term, &m.LastLog)
		c.flag(&m.Success)
		c.flag(&m.NoRetryBackoff)
	case *raft.RequestVoteRequest:
		c.header(&m.RPCHeader)
		c.numbers(&m.Term, &m.LastLogIndex, &m.LastLogTerm)
		c.blob(&m.Candidate) //nolint:staticcheck // Raft still fills it
		c.flag(&m.LeadershipTransfer)
	case *raft.RequestVoteResponse:
		c.header(&m.RPCHeader)
		c.numbers(&m.Term)
		c.blob(&m.Peers)
		c.flag(&m.Granted)
	case *raft.RequestPreVoteRequest:
		c.header(&m.RPCHeader)
		c.numbers(&m.Term, &m.LastLogIndex, &m.LastLogTerm)
	case *raft.RequestPreVoteResponse:
		c.header(&m.RPCHeader)
		c.numbers(&m.Term)
		c.flag(&m.Granted)
	case *raft.TimeoutNowRequest:
		c.header(&m.RPCHeader)
	case *raft.TimeoutNowResponse:
		c.header(&m.RPCHeader)
	default:
		c.broken = true // when encoding, this leaves an empty payload, which decoders reject
	}
}

func (c *raftCoder) header(h *raft.RPCHeader) {
	version := c.number(uint64(h.ProtocolVersion))
	if c.reading {
		h.ProtocolVersion = raft.ProtocolVersion(version)
	}
	c.blob(&h.ID)
	c.blob(&h.Addr)
}

func (c *raftCoder) entries(entries *[]*raft.Log) {
	count := c.number(uint64(len(*entries)))
	if c.reading && count > 0 {
		if count > uint64(min(len(c.bytes)/minEntryBytes, maxFrameEntries)) {
			c.broken = true
			return
		}
		*entries = make([]*raft.Log, count)
		for i := range *entries {
			(*entries)[i] = &raft.Log{}
		}
	}
	for _, entry := range *entries {
		c.numbers(&entry.Index, &entry.Term)
		kind := c.number(uint64(entry.Type))
		if c.reading {
			entry.Type = raft.LogType(kind)
		}
		c.instant(&entry.AppendedAt)
		c.blob(&entry.Extensions)
		c.blob(&entry.Data)
	}
}

// number encodes value, or decodes and returns a number. Callers store the result only when
// decoding, because Raft shares the entries of a request between goroutines.
func (c *raftCoder) number(value uint64) (read uint64) {
	if !c.reading {
		c.bytes = binary.AppendUvarint(c.bytes, value)
		return value
	}
	read, size := binary.Uvarint(c.bytes)
	if c.broken = c.broken || size <= 0; c.broken {
		return 0
	}
	c.bytes = c.bytes[size:]
	return read
}

func (c *raftCoder) numbers(fields ...*uint64) {
	for _, field := range fields {
		value := c.number(*field)
		if c.reading {
			*field = value
		}
	}
}

func (c *raftCoder) flag(field *bool) {
	value := uint64(0)
	if *field {
		value = 1
	}
	value = c.number(value)
	if c.reading {
		*field, c.broken = value == 1, c.broken || value > 1
	}
}

// instant encodes or decodes a time as Unix nanoseconds, with 0 for the zero time.
func (c *raftCoder) instant(field *time.Time) {
	value := uint64(0)
	if !field.IsZero() {
		value = uint64(field.UnixNano())
	}
	if value = c.number(value); c.reading && value != 0 {
		*field = time.Unix(0, int64(value)).UTC()
	}
}

func (c *raftCoder) blob(field *[]byte) {
	switch length := c.number(uint64(len(*field))); {
	case !c.reading:
		c.bytes = append(c.bytes, *field...)
	case length > uint64(len(c.bytes)):
		c.broken = true
	case length == 0:
		*field = nil
	default:
		*field, c.bytes = c.bytes[:length:length], c.bytes[length:]
	}
}

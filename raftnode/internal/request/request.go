package request

import (
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/pause"
)

// Class selects the path of a request. The values appear in frames and are never reused.
type Class uint8

// The classes.
const (
	Commands   Class = 1 // numbered in the node's session, and written to the log
	Keepalives Class = 2 // not numbered; scheduled first and rejected last
	Reads      Class = 3 // answered by the leader without a log entry
)

// Request is the commands of one connection that travel to the leader together.
type Request struct {
	Class Class
	// Lane identifies the connection within its node. It is 0 for the node's own requests.
	Lane uint64
	// ID belongs to the first op, and the others have the next numbers. It is zero unless the
	// request was numbered.
	ID       command.Request
	Ops      []command.Op
	Profiles []command.Profile
	// Encoded has each command as it will appear in the log. It is nil until Encode is called.
	Encoded [][]byte
	// Remote reports that the request came from another node.
	Remote bool
	// HasArrival reports that the request has Redis writes whose delay is measured from Arrival. Both
	// fields stay at the request's own node.
	HasArrival bool
	Arrival    pause.Arrival
	// Delay belongs to one attempt, and travels to the leader.
	Delay Delay
	// Done receives the result of one attempt, exactly once. It must not block.
	Done func(Result)
}

// New returns a request with the profiles of its ops.
func New(class Class, lane uint64, ops ...command.Op) Request {
	profiles := make([]command.Profile, len(ops))
	for i, op := range ops {
		profiles[i] = command.ProfileOf(op)
		if !profiles[i].Ends.IsZero() {
			// Most sessions hold nothing when they end. The leader looks up the real cost.
			profiles[i].Cost = command.SessionEndCost(0)
		}
	}
	return Request{Class: class, Lane: lane, Ops: ops, Profiles: profiles}
}

// Slice returns the request for Ops[from:to], which keep their numbers.
func (r *Request) Slice(from, to int) Request {
	part := *r
	part.Ops, part.Profiles, part.Encoded = r.Ops[from:to], r.Profiles[from:to], nil
	if !part.ID.IsZero() {
		part.ID.Number += uint64(from)
	}
	return part
}

// Command returns op i with its request ID.
func (r *Request) Command(i int) command.Command {
	if r.ID.IsZero() {
		return command.Command{Op: r.Ops[i]}
	}
	id := r.ID
	id.Number += uint64(i)
	return command.Command{Request: id, Lane: r.Lane, Op: r.Ops[i]}
}

// Encode fills in Encoded, unless it is set.
func (r *Request) Encode() {
	if r.Encoded != nil {
		return
	}
	r.Encoded = make([][]byte, len(r.Ops))
	data := make([]byte, 0, r.Bytes())
	for i := range r.Ops {
		start := len(data)
		data = command.AppendCommand(data, r.Command(i))
		r.Encoded[i] = data[start:len(data):len(data)]
	}
}

// Bytes is an upper bound of the encoded size.
func (r *Request) Bytes() (bytes int) {
	for i := range r.Profiles {
		bytes += r.Profiles[i].Bytes
	}
	return bytes
}

// Weight is the request's share of the cluster's capacity, in plain commands. It counts both
// state machine time and size. The fair queues order requests by it.
func (r *Request) Weight() int {
	weight := r.Bytes() / BytesPerWeight
	for i := range r.Profiles {
		weight += r.Profiles[i].Cost
	}
	return weight
}

// Has reports whether an op of the request has the class.
func (r *Request) Has(class command.Class) bool {
	for i := range r.Profiles {
		if r.Profiles[i].Class == class {
			return true
		}
	}
	return false
}

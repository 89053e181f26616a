package frame

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode/internal/request"
)

const (
	// AcceptsParts is a flag in the first byte of a frame. The leader then returns each result soon
	// after it is known. A leader that does not know the flag does nothing; see RejectedFlag.
	AcceptsParts = 0x40
	// MaxOps limits a frame, unless its only request is larger.
	MaxOps = 2048
	// MaxBytes limits a frame in the same way.
	MaxBytes = 1 << 20
)

var errMalformed = errors.New("malformed forwarding frame")

// Encode returns a frame with the requests, which all have the class.
func Encode(class request.Class, requests []request.Request) []byte {
	data := binary.AppendUvarint([]byte{byte(class)}, uint64(len(requests)))
	for i := range requests {
		if requests[i].Delay != (request.Delay{}) {
			data[0] |= hasDelays
		}
	}
	for i := range requests {
		r := &requests[i]
		if data[0]&hasDelays != 0 {
			data = appendDelay(data, r.Delay)
		}
		data = binary.AppendUvarint(data, uint64(len(r.Ops)))
		for j := range r.Ops {
			data = command.AppendCommand(data, r.Command(j))
		}
	}
	return data
}

// decoded is one request of a frame.
type decoded struct {
	request.Request
	rejection command.Reply // an error if one of the commands cannot be decoded
}

// decode reads a frame. Every request has at least one command, and shares memory with data.
func decode(data []byte) (requests []decoded, err error) {
	if len(data) == 0 {
		return nil, errMalformed
	}
	class, delayed := ClassOf(data), data[0]&hasDelays != 0
	count, data, err := readCount(data[1:])
	requests = make([]decoded, 0, min(count, MaxOps))
	for ; err == nil && count > 0; count-- {
		var delay request.Delay
		if delayed {
			if delay, data, err = readDelay(data); err != nil {
				break
			}
		}
		var r decoded
		r, data, err = readRequest(class, data)
		r.Delay = delay
		requests = append(requests, r)
	}
	if err != nil || len(data) != 0 || class < request.Commands || class > request.Reads {
		return nil, errMalformed
	}
	return requests, nil
}

func readRequest(class request.Class, data []byte) (r decoded, rest []byte, err error) {
	size, data, err := readCount(data)
	if err != nil || size == 0 {
		return r, nil, errMalformed
	}
	var first command.Command
	ops, encoded := make([]command.Op, 0, min(size, MaxOps)), make([][]byte, 0, min(size, MaxOps))
	for i := range size {
		one, rest, err := command.DecodeCommand(data)
		_, unknown := errors.AsType[*command.UnknownFormatError](err)
		malformed, isMalformed := one.Op.(command.Malformed)
		switch {
		case unknown:
			r.rejection = command.Errorf(command.CodeGeneric,
				"the leader runs an older coordd than this node and does not know the command "+
					"yet; nothing was done")
		case err != nil:
			return r, nil, err
		case isMalformed:
			r.rejection = command.Errorf(command.CodeMalformed,
				"a command of kind %d cannot be decoded; nothing was done", malformed.Of)
		}
		if i == 0 {
			first = one
		}
		length := len(data) - len(rest)
		ops, encoded, data = append(ops, one.Op), append(encoded, data[:length:length]), rest
	}
	if class == request.Reads || r.rejection.IsError() {
		r.Request = request.Request{Class: class, Ops: ops} // only the scheduler needs profiles
	} else {
		r.Request = request.New(class, first.Lane, ops...)
	}
	r.ID, r.Encoded, r.Remote = first.Request, encoded, true
	return r, data, nil
}

// readCount reads a count, which cannot exceed the number of bytes that follow it.
func readCount(data []byte) (count int, rest []byte, err error) {
	value, width := binary.Uvarint(data)
	if width <= 0 || value > uint64(len(data)-width) {
		return 0, nil, errMalformed
	}
	return int(value), data[width:], nil
}

// Serve decodes a frame and passes its requests to submit. The results go to part, and the last
// ones to respond. A nil part means that the connection cannot carry parts. A nil submit means that
// this node does not lead.
func Serve(data []byte, submit func([]request.Request), part, respond func([]byte)) {
	all, err := decode(data)
	if err != nil || len(all) == 0 || data[0]&AcceptsParts == 0 || part == nil {
		respond(nil)
		return
	}
	results := newResponder(len(all), part, respond)
	requests := make([]request.Request, 0, len(all))
	for i := range all {
		r := &all[i]
		r.Done = func(result request.Result) { results.put(i, result) }
		switch {
		case submit == nil:
			r.Done(request.Result{Outcome: request.NotProposed})
		case r.rejection.IsError():
			replies := slices.Repeat([]command.Reply{r.rejection}, len(r.Ops))
			r.Done(request.Result{Replies: replies, Outcome: request.Done})
		default:
			requests = append(requests, r.Request)
		}
	}
	if len(requests) > 0 {
		submit(requests)
	}
}

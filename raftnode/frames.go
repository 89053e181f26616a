package raftnode

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport/peer"
)

// A frame is: class | jobs | for each: commands | command…
// An answer is: jobs | for each: fate | replies | reply…
// To a sender that takes parts, each part and the last answer are:
// jobs | for each: which | fate | replies | reply…
// Counts are unsigned varints. An empty answer means that the frame was not understood, and that nothing of it was done.

// errBadFrame is a frame or answer that does not decode.
var errBadFrame = errors.New("the bytes are not a forwarding frame")

// newFrame begins a frame.
func newFrame(class frameClass, jobs int) []byte {
	return binary.AppendUvarint([]byte{byte(class)}, uint64(jobs))
}

// appendJob adds the commands of one job.
func appendJob(frame []byte, commands []command.Command) []byte {
	frame = binary.AppendUvarint(frame, uint64(len(commands)))
	for _, c := range commands {
		frame = command.AppendCommand(frame, c)
	}
	return frame
}

// framedJob is one job of a frame: commands, and each as the frame encodes it, which is as it will lie in the log.
type framedJob struct {
	commands []command.Command
	encoded  [][]byte
	refusal  command.Reply // an error when one of the commands cannot be read
}

// refuse answers every command of a job that must not be run.
func (j framedJob) refuse() result {
	return result{replies: slices.Repeat([]command.Reply{j.refusal}, len(j.commands)), fate: fateDone}
}

// decodeFrame reads a frame. Every job has at least one command. The jobs share memory with the frame.
func decodeFrame(frame []byte) (class frameClass, jobs []framedJob, err error) {
	if len(frame) == 0 {
		return 0, nil, errBadFrame
	}
	class, frame = frameClass(frame[0]), frame[1:]
	count, frame, err := takeCount(frame)
	jobs = make([]framedJob, 0, min(count, maxFrameOps))
	for ; err == nil && count > 0; count-- {
		var size int
		if size, frame, err = takeCount(frame); err != nil || size == 0 {
			return 0, nil, errBadFrame
		}
		job := framedJob{
			commands: make([]command.Command, 0, min(size, maxFrameOps)),
			encoded:  make([][]byte, 0, min(size, maxFrameOps)),
		}
		for ; size > 0; size-- {
			one, rest, err := command.DecodeCommand(frame)
			var unknown *command.UnknownFormatError
			malformed, isMalformed := one.Op.(command.Malformed)
			switch {
			case errors.As(err, &unknown):
				job.refusal = command.Errorf(
					command.CodeGeneric,
					"the leader runs an older coordd than this node and does not know the command "+
						"yet; nothing was done",
				)
			case err != nil:
				return 0, nil, err
			case isMalformed:
				job.refusal = command.Errorf(
					command.CodeMalformed,
					"the bytes of a command of kind %d do not decode; nothing was done",
					malformed.Of,
				)
			}
			job.commands = append(job.commands, one)
			job.encoded = append(job.encoded, frame[:len(frame)-len(rest):len(frame)-len(rest)])
			frame = rest
		}
		jobs = append(jobs, job)
	}
	if err != nil || len(frame) != 0 {
		return 0, nil, errBadFrame
	}
	return class, jobs, nil
}

// takeCount reads a count that cannot be larger than the bytes that follow it.
func takeCount(data []byte) (count int, rest []byte, err error) {
	value, width := binary.Uvarint(data)
	if width <= 0 || value > uint64(len(data)-width) {
		return 0, nil, errBadFrame
	}
	return int(value), data[width:], nil
}

// encodeAnswer writes the results of a frame's jobs. When they are too much for one frame, the last
// replies are left out and count as unknown: their commands are sent again under the same numbers,
// and answered by a later frame.
func encodeAnswer(results []result) []byte {
	answer := binary.AppendUvarint(nil, uint64(len(results)))
	for i, r := range results {
		others := len(results) - i - 1
		answer = appendResult(answer, r, peer.MaxFrameSize-others*leastResult, i == 0)
	}
	return answer
}

// leastResult is what a result without replies takes: a fate and a zero.
const leastResult = 2

// appendResult adds as many replies as leave the answer within a length. One that does not even fit
// first will never fit.
func appendResult(answer []byte, r result, most int, first bool) []byte {
	mark := len(answer)
	answer = binary.AppendUvarint(append(answer, byte(r.fate)), uint64(len(r.replies)))
	for i, reply := range r.replies {
		answer = command.AppendReply(answer, reply)
		switch {
		case len(answer) <= most:
		case first && i == 0:
			return append(answer[:mark], byte(fateTooLarge), 0)
		default:
			return appendResult(
				answer[:mark],
				result{fate: fateUnknown, replies: r.replies[:i]},
				most,
				false,
			)
		}
	}
	return answer
}

// decodeAnswer reads the results of so many jobs. What it does not understand counts as unknown, except an empty answer.
func decodeAnswer(answer []byte, jobs int) []result {
	results := make([]result, jobs)
	if len(answer) == 0 {
		fill(results, result{fate: fateNotProposed})
		return results
	}
	fill(results, result{fate: fateUnknown})
	count, answer, err := takeCount(answer)
	if err != nil || count != jobs {
		return results
	}
	for i := range results {
		var r result
		if r, answer, err = takeResult(answer); err != nil {
			return results
		}
		results[i] = r
	}
	return results
}

func fill(results []result, with result) {
	for i := range results {
		results[i] = with
	}
}

// takeResult reads the result of one job.
func takeResult(answer []byte) (r result, rest []byte, err error) {
	if len(answer) == 0 {
		return r, nil, errBadFrame
	}
	r.fate = fate(answer[0])
	replies, answer, err := takeCount(answer[1:])
	for ; err == nil && replies > 0; replies-- {
		var reply command.Reply
		if reply, answer, err = command.DecodeReply(answer); err == nil {
			r.replies = append(r.replies, reply)
		}
	}
	return r, answer, err
}

// serveFrame runs a frame of another node on this node's reign, and answers through respond, and
// through part when the sender takes parts. Without a reign nothing of it is done.
func serveFrame(reign *reign, frame []byte, part, respond func(answer []byte)) {
	class, jobs, err := decodeFrame(frame)
	if class&takesParts == 0 {
		part = nil
	} else if part != nil {
		class &^= takesParts
	}
	if err != nil || len(jobs) == 0 || class < classCommands || class > classReads {
		respond(nil)
		return
	}
	results := newGathering(len(jobs), part, respond)
	if reign == nil {
		for i := range jobs {
			results.put(i, result{fate: fateNotProposed})
		}
		return
	}
	var requests []readRequest
	var parcels []*parcel
	for i, job := range jobs {
		done := func(r result) { results.put(i, r) }
		switch {
		case job.refusal.IsError():
			done(job.refuse())
		case class == classReads:
			requests = append(requests, readRequest{ops: opsOf(job.commands), done: done, far: true})
		default:
			parcels = append(
				parcels,
				newEncodedParcel(job.commands, job.encoded, class == classKeepalives, done),
			)
		}
	}
	if len(requests) > 0 {
		reign.reads.submit(requests)
	}
	if len(parcels) > 0 {
		reign.proposer.submit(parcels)
	}
}

func opsOf(commands []command.Command) []command.Op {
	ops := make([]command.Op, len(commands))
	for i, c := range commands {
		ops[i] = c.Op
	}
	return ops
}

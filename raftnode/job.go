package raftnode

import (
	"slices"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
)

// maxJobOps is how many ops one job may hold when it goes through the log; longer pipelines are carried out piece by piece.
const maxJobOps = 512

// jobState is where a job is.
type jobState uint8

const (
	jobWaiting jobState = iota // in its courier's queue
	jobSent                    // at the leader, or on the way
	jobAsked                   // answered with "no session"; the courier's session is being asked about
	jobEnded
)

// job is one Execute on its way to the leader and back. Everything in it belongs to its courier's mutex, except done.
type job struct {
	load  int // while it is at the leader, unless it is small
	lane  uint64
	ops   []command.Op
	bytes int // of the ops, encoded, at most

	session command.SessionID // with number: the node session that numbered it
	number  uint64            // of the first op; 0 while none was given, and always for reads and keepalives
	expects int               // bytes reserved for the answers that have not come
	retired int               // how many of the first ops have numbers that are finished

	passed int       // how often others that came later went first
	sent   time.Time // the last time

	state         jobState
	maybeProposed bool // an attempt ended without telling whether it was proposed
	abandoned     bool // nobody waits for it any more
	replies       []command.Reply
	setAside      []command.Reply // with jobAsked: answers that are believed only if the session lives
	err           *transport.Error
	done          chan struct{} // closed when the job has ended
}

func newJob(lane uint64, ops []command.Op, bytes int) *job {
	return &job{lane: lane, ops: ops, bytes: bytes, done: make(chan struct{})}
}

// load is what a job takes of maxLargeBytes. Few bytes may keep the machine long, so the commands
// of two full entries take it all.
func (c *courier) load(j *job) int {
	if c.class != classCommands {
		return j.bytes
	}
	weight := 0
	for _, op := range j.ops {
		if endedBy(op).IsZero() {
			weight += weightOf(op)
		}
	}
	return max(j.bytes, weight*(maxLargeBytes/(2*maxEntryWeight)))
}

// commands are the ops that still want a reply, as they go to the leader.
func (j *job) commands(lowWater uint64) []command.Command {
	commands := make([]command.Command, 0, len(j.ops)-len(j.replies))
	for i := len(j.replies); i < len(j.ops); i++ {
		c := command.Command{Op: j.ops[i]}
		if j.number != 0 {
			c.Lane = j.lane
			c.Request = command.Request{Session: j.session, Number: j.number + uint64(i), LowWater: lowWater}
		}
		commands = append(commands, c)
	}
	return commands
}

// readsBeforeItWrites reports whether a read that wants a reply stands before a write. Such a job
// is not sent again once it may have run: writes are answered from memory, but the read would see
// what the writes behind it did.
func (j *job) readsBeforeItWrites() bool {
	left := j.ops[len(j.replies):]
	read := slices.IndexFunc(left, command.Op.ReadOnly)
	return read >= 0 && !all(left[read:], command.Op.ReadOnly)
}

// small reports whether a job may pass larger ones. Jobs of one connection never wait at the same
// time, so that their order is kept. Reads are small unless they walk many names.
func (c *courier) small(j *job) bool {
	if c.class == classReads {
		return !slices.ContainsFunc(j.ops, walks)
	}
	return len(j.ops) <= smallJobOps && j.bytes <= fewBytes
}

// walks reports whether a read looks at many names, and may take seconds.
func walks(op command.Op) bool {
	switch op := op.(type) {
	case command.Keys, command.LockList, command.SessionInfo:
		return true
	case command.SessionList:
		return op.Count > 1 || op.Match != "" || !op.Nodes
	case command.Scan:
		return op.Count > command.MaxListCount
	case command.Transaction:
		return slices.ContainsFunc(op.Ops, walks)
	}
	return false
}

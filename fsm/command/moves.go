package command

import "github.com/coordd/coordd/fsm/internal/versions"

// The kinds of moves. A move records which service, Redis or coordd, serves the names with certain
// prefixes. They need machine version 8, and the last two version 9.
const (
	KindMoveCreate Kind = 370
	KindMoveInfo   Kind = 371
	KindMoveBegin  Kind = 372
	KindMovePut    Kind = 373
	KindMoveFlip   Kind = 374
	KindMoveDelete Kind = 375
	KindMoveStage  Kind = 376
	KindMoveTake   Kind = 377
)

// Limits and reserved names of moves.
const (
	MaxMoves          = 64
	MaxMoveNameBytes  = 64
	MaxMovePrefixes   = 1024 // of one move; --redisson adds 19 for each prefix
	MaxMovePrefixSize = 512  // bytes of one prefix, and of the Redis address

	// MoveLockPrefix and a move's name form the lock that proxies hold shared and that a switch
	// holds exclusively.
	MoveLockPrefix = "move/"
	// MoveKeyPrefix begins the keys that proxies and switches write for their own use.
	MoveKeyPrefix = "coordd-move:"
)

// MoveSide is the service that serves the names of a move.
type MoveSide uint8

// The sides.
const (
	// SideUnknown is the side after a restore, because the backup may predate a switch.
	SideUnknown MoveSide = 0
	SideRedis   MoveSide = 1
	SideCoordd  MoveSide = 2
)

// String returns the side's name in the protocol.
func (s MoveSide) String() string {
	switch s {
	case SideRedis:
		return "redis"
	case SideCoordd:
		return "coordd"
	}
	return "unknown"
}

// MoveCreate records a move with the side Redis (MOVE.CREATE). It fails if the state has names with
// one of the prefixes. The reply is that of MoveInfo for one move.
type MoveCreate struct {
	Move     string   `inspect:"move"`
	Redis    string   `inspect:"redis"` // an address without credentials
	Database uint8    `inspect:"database"`
	Prefixes []string `inspect:"prefixes"`
}

// MoveInfo describes one move, or all if Move is empty (MOVE.INFO). The reply for one is a map or
// nil, and for all an array of maps.
type MoveInfo struct {
	Move string `inspect:"move"`
}

// MoveBegin starts an attempt to switch, and invalidates earlier attempts (MOVE.BEGIN). The reply
// is that of MoveInfo.
type MoveBegin struct {
	Move string `inspect:"move"`
}

// MovePut replaces one key of a move that Redis serves (MOVE.PUT). It deletes the key, runs Op on
// it, and sets its TTL. If Op fails, nothing changes.
type MovePut struct {
	Move            string `inspect:"move"`
	Attempt         uint64 `inspect:"attempt"`
	TTLMilliseconds int64  `inspect:"ttl_ms"`  // 0 for none
	Op              Op     `inspect:"command"` // of a kind that Puttable accepts, on one key
}

// MoveFlip changes the side of a move (MOVE.FLIP). Hold must be the current exclusive hold of the
// move's lock. The reply is that of MoveInfo.
type MoveFlip struct {
	Move    string   `inspect:"move"`
	Attempt uint64   `inspect:"attempt"`
	Hold    Token    `inspect:"token"`
	Side    MoveSide `inspect:"side"`
}

// MoveDelete removes a move whose lock is free (MOVE.DELETE). Its names become ordinary names.
type MoveDelete struct {
	Move    string `inspect:"move"`
	Attempt uint64 `inspect:"attempt"`
}

// MoveStage replaces the pending prefixes of a move, and ends the attempt (MOVE.STAGE). Redis
// serves their names until a MoveTake. It fails if the state has names that only the new prefixes
// cover. The reply is that of MoveInfo.
type MoveStage struct {
	Move     string   `inspect:"move"`
	Attempt  uint64   `inspect:"attempt"`
	Prefixes []string `inspect:"prefixes"`
}

// MoveTake is a MoveFlip to coordd that includes the pending prefixes (MOVE.TAKE). The side may be
// coordd already.
type MoveTake struct {
	Move    string `inspect:"move"`
	Attempt uint64 `inspect:"attempt"`
	Hold    Token  `inspect:"token"`
}

// Puttable reports whether ops of the kind may stand inside a MovePut.
func Puttable(kind Kind) bool {
	switch kind {
	case KindDelete, KindSet, KindHashSet, KindListPush, KindSetAdd, KindSortedAdd:
		return true
	}
	return false
}

// Kind implements Op.
func (MoveCreate) Kind() Kind { return KindMoveCreate }

// Kind implements Op.
func (MoveInfo) Kind() Kind { return KindMoveInfo }

// Kind implements Op.
func (MoveBegin) Kind() Kind { return KindMoveBegin }

// Kind implements Op.
func (MovePut) Kind() Kind { return KindMovePut }

// Kind implements Op.
func (MoveFlip) Kind() Kind { return KindMoveFlip }

// Kind implements Op.
func (MoveDelete) Kind() Kind { return KindMoveDelete }

// Kind implements Op.
func (MoveStage) Kind() Kind { return KindMoveStage }

// Kind implements Op.
func (MoveTake) Kind() Kind { return KindMoveTake }

// ReadOnly implements Op.
func (MoveCreate) ReadOnly() bool { return false }

// ReadOnly implements Op.
func (MoveInfo) ReadOnly() bool { return true }

// ReadOnly implements Op.
func (MoveBegin) ReadOnly() bool { return false }

// ReadOnly implements Op.
func (MovePut) ReadOnly() bool { return false }

// ReadOnly implements Op.
func (MoveFlip) ReadOnly() bool { return false }

// ReadOnly implements Op.
func (MoveDelete) ReadOnly() bool { return false }

// ReadOnly implements Op.
func (MoveStage) ReadOnly() bool { return false }

// ReadOnly implements Op.
func (MoveTake) ReadOnly() bool { return false }

func (o *MoveCreate) code(c *coder) {
	c.Text(&o.Move)
	c.Text(&o.Redis)
	c.Byte(&o.Database, MaxDatabases-1)
	list(c, &o.Prefixes, func(c *coder, prefix *string) { c.Text(prefix) })
}

func (o *MoveInfo) code(c *coder) { c.Text(&o.Move) }

func (o *MoveBegin) code(c *coder) { c.Text(&o.Move) }

func (o *MovePut) code(c *coder) {
	c.Text(&o.Move)
	c.Uint(&o.Attempt)
	c.Int(&o.TTLMilliseconds)
	c.inner(&o.Op, Puttable)
}

func (o *MoveFlip) code(c *coder) {
	c.Text(&o.Move)
	c.Uint(&o.Attempt)
	c.token(&o.Hold)
	c.Byte((*byte)(&o.Side), byte(SideCoordd))
}

func (o *MoveDelete) code(c *coder) {
	c.Text(&o.Move)
	c.Uint(&o.Attempt)
}

func (o *MoveStage) code(c *coder) {
	c.Text(&o.Move)
	c.Uint(&o.Attempt)
	list(c, &o.Prefixes, func(c *coder, prefix *string) { c.Text(prefix) })
}

func (o *MoveTake) code(c *coder) {
	c.Text(&o.Move)
	c.Uint(&o.Attempt)
	c.token(&o.Hold)
}

func init() {
	const version = versions.Capacity
	introduce(version, "move_create", nowhere[MoveCreate], keeps, native(moveCreateBytes), noEvents)
	introduce(version, "move_info", nowhere[MoveInfo], keeps,
		native(func(o MoveInfo) int { return len(o.Move) }), noEvents)
	introduce(version, "move_begin", nowhere[MoveBegin], keeps,
		native(func(o MoveBegin) int { return len(o.Move) }), noEvents)
	introduce(version, "move_put", anywhere[MovePut], dependsOnParts, movePutProfile, noEvents)
	introduce(version, "move_flip", nowhere[MoveFlip], keeps,
		native(func(o MoveFlip) int { return len(o.Move) }), noEvents)
	introduce(version, "move_delete", nowhere[MoveDelete], keeps,
		native(func(o MoveDelete) int { return len(o.Move) }), noEvents)
	introduce(versions.Isolation, "move_stage", nowhere[MoveStage], keeps,
		native(func(o MoveStage) int {
			return moveCreateBytes(MoveCreate{Move: o.Move, Prefixes: o.Prefixes})
		}), noEvents)
	introduce(versions.Isolation, "move_take", nowhere[MoveTake], keeps,
		native(func(o MoveTake) int { return len(o.Move) }), noEvents)
}

func moveCreateBytes(o MoveCreate) int {
	size := len(o.Move) + len(o.Redis)
	for _, prefix := range o.Prefixes {
		size += nameOverheadBytes + len(prefix)
	}
	return size
}

func movePutProfile(o MovePut, p Profile) Profile {
	p = p.plus(len(o.Move)).wrapping(o.Op)
	p.Writes, p.Overwrites = namesOf(o.Op).slice(), true
	return p
}

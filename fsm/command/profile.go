package command

import "github.com/cespare/xxhash/v2"

// OpOverheadBytes bounds the encoding of a simple op apart from its key and values: the frame, the
// request, the lane and the fixed-size fields. It is the smallest value of Profile.Bytes.
const OpOverheadBytes = 96

// Profile holds what a node needs to know to queue, batch and route a command. It depends only on
// the op, not on the state. It is a scheduling hint: the state machine enforces its own limits and
// never gives a name two owners in one entry, whatever the profile says.
type Profile struct {
	// Bytes is an upper bound of the size that AppendCommand produces for the op.
	Bytes int
	// Cost estimates the time to apply the op, in multiples of a simple single-key command. An op
	// that ends a session has its worst-case cost here; see SessionEndCost.
	Cost int
	// Class says how the op should be routed.
	Class Class
	// Writes lists the names that may gain or lose an owner. For a script, these are its declared
	// keys. The slice may share memory with the op and must not be modified.
	Writes []Name
	// Overwrites reports that the op replaces or deletes Writes regardless of their owners.
	Overwrites bool
	// MayOverwrite reports that the op runs a script that may write. Few scripts overwrite another
	// owner's key, and only running them shows which do.
	MayOverwrite bool
	// UnlistedWrites reports that the op runs a script that may write and declares no keys, so it
	// may change any name.
	UnlistedWrites bool
	// EndsHolds reports that the op may end a session, and so release names that are not in Writes.
	EndsHolds bool
	// Ends is the session that the op may end, or zero.
	Ends SessionID
	// Queues reports that the op is an acquire that waits and is not reentrant. If one of its locks
	// is held, it can only join the queue. Its lock names are the keys of Writes.
	Queues bool
	// OpensSession reports that the op only opens a session.
	OpensSession bool
	// Oversized reports that the op may have more names, commands or script arguments than machine
	// versions before 8 allow. The encoded size is not considered. It is false for native acquires,
	// and for reads other than scripts with too many arguments.
	Oversized bool
	// Reply groups the op with others whose replies have a similar size.
	Reply ReplyShape
}

// Class groups ops by how they are routed. The class of a transaction is ClassScan if it contains
// such an op, even if the transaction also writes, and ClassPoint otherwise.
type Class uint8

// The classes.
const (
	// ClassPoint is every op that has no other class, including all single writes.
	ClassPoint Class = iota
	// ClassKeepalive renews a session and must not wait behind other ops.
	ClassKeepalive
	// ClassRange reads collections. The number of rows depends on the state; see fsm.Machine.Rows.
	ClassRange
	// ClassListing reads the pools, or the workers or partitions of one pool.
	ClassListing
	// ClassTable reads the whole partition table of a pool, which many routers request at once.
	ClassTable
	// ClassScan iterates over many keys, locks or sessions, and may take seconds.
	ClassScan
)

// ReplyShape is equal for ops whose replies tend to have the same size. It is comparable.
type ReplyShape struct {
	// Kind is the kind of the op, or of the op inside a Restricted or Confined.
	Kind Kind
	// Size is the length of a script's program in bytes or the number of ops in a transaction, and
	// 0 for other ops.
	Size int
	// HasValues reports that the op may write and that its reply may contain stored strings, so the
	// reply that the cluster keeps for deduplication may be large.
	HasValues bool
}

// ProfileOf returns the profile of op. For an op on one key, it allocates only Writes. Scripts also
// need a copy of their keys, and transactions the profiles of their ops.
func ProfileOf(op Op) Profile {
	if row := rowFor(op); row != nil {
		return row.profile(op)
	}
	return Profile{Bytes: OpOverheadBytes, Cost: 1, Reply: ReplyShape{Kind: op.Kind()}}
}

// Costs of ops that take longer than a simple command.
const (
	scriptCost     = 4  // unknown in advance, but most scripts are short
	holdCost       = 3  // acquiring or releasing a native hold changes several tables
	membershipCost = 32 // a worker that joins or leaves affects every partition of its pool
)

// SessionEndCost returns the cost, in the unit of Profile.Cost, of ending a session that has the
// given number of resources (holds, waiters and stored replies) to release.
func SessionEndCost(resources int) int { return 1 + resources/4 }

// SignatureOf returns a hash that is equal for calls of the same script, and for other ops of the
// same kind with the same first key. It identifies repetitions of a slow command. It is not part of
// Profile because it hashes a script's whole program. The value may change between releases.
func SignatureOf(op Op) uint64 {
	kind := op.Kind()
	switch op := op.(type) {
	case Numbered:
		kind = op.Op.Kind()
	case Restricted:
		kind = op.Op.Kind()
	}
	return 31*targetHash(op) + uint64(kind)
}

// targetHash hashes the programs that op runs, or else its first key.
func targetHash(op Op) uint64 {
	switch op := op.(type) {
	case Script:
		return xxhash.Sum64(op.Program)
	case Restricted:
		return targetHash(op.Op)
	case Confined:
		return targetHash(op.Op)
	case GlobConfined:
		return targetHash(op.Op)
	case Transaction:
		sum := uint64(0)
		for _, inner := range op.Ops {
			sum = 31*sum + targetHash(inner)
		}
		return sum
	}
	switch list := namesOf(op); {
	case list.single:
		return xxhash.Sum64String(list.name.Key)
	case len(list.names) > 0:
		return xxhash.Sum64String(list.names[0].Key)
	}
	return 0
}

// A profiler completes the profile of an op. base already accounts for the op's names, its claim
// and, if the op is Sized, its Bytes method. The names of an op with the claim DependsOnParts are
// left to the profiler.
type profiler[T Op] func(op T, base Profile) Profile

// nameOverheadBytes bounds the encoding of one name in a list, apart from its key. It includes the
// length of a value that follows the name.
const nameOverheadBytes = 12

// profileFunc builds the function behind ProfileOf for one kind.
func profileFunc[T Op](
	names func(T) nameList,
	claim func(T) Claim,
	complete profiler[T],
) func(Op) Profile {
	var zero T
	kind := zero.Kind()
	_, sized := Op(zero).(Sized)
	return func(untyped Op) Profile {
		op := untyped.(T)
		p := Profile{Bytes: OpOverheadBytes, Cost: 1, Reply: ReplyShape{Kind: kind}}
		if sized {
			p.Bytes += untyped.(Sized).Bytes()
		}
		if claim := claim(op); claim != DependsOnParts {
			p.addNames(names(op), claim)
			p.Oversized = p.Cost > MaxNamesPerCommand && !untyped.ReadOnly()
		}
		return complete(op, p)
	}
}

func (p *Profile) addNames(list nameList, claim Claim) {
	p.Bytes += len(list.name.Key)
	for _, name := range list.names {
		p.Bytes += nameOverheadBytes + len(name.Key)
	}
	p.Cost = max(1, len(list.names))
	if claim == Takes || claim == Replaces {
		p.Writes = list.slice()
	}
	p.Overwrites, p.EndsHolds = claim == Replaces, claim == EndsHolds
}

// point is the profiler of an op that needs nothing beyond the base profile.
func point[T Op](_ T, p Profile) Profile { return p }

// rangeRead is the profiler of a read whose rows depend on the size of a collection.
func rangeRead[T Op](_ T, p Profile) Profile { return p.in(ClassRange) }

// returnsValue is the profiler of a write that replies with a stored string.
func returnsValue[T Op](_ T, p Profile) Profile {
	p.Reply.HasValues = true
	return p
}

// payload returns the profiler of an op that is not Sized but has variable-length fields besides
// its names. size returns their total length.
func payload[T Op](size func(T) int) profiler[T] {
	return func(op T, p Profile) Profile { return p.plus(size(op)) }
}

// native is payload for an op of locks, sessions or pools; see plusNative.
func native[T Op](size func(T) int) profiler[T] {
	return func(op T, p Profile) Profile { return p.plusNative(size(op)) }
}

func (p Profile) plus(bytes int) Profile {
	p.Bytes += bytes
	return p
}

// plusNative is plus for an op of locks, sessions or pools. Its secret hashes, ids and settings
// need a second OpOverheadBytes.
func (p Profile) plusNative(bytes int) Profile { return p.plus(OpOverheadBytes + bytes) }

func (p Profile) in(class Class) Profile {
	p.Class = class
	return p
}

func (p Profile) scanIf(long bool) Profile {
	if long {
		p.Class = ClassScan
	}
	return p
}

func (p Profile) costing(cost int) Profile {
	p.Cost = cost
	return p
}

// ending marks an op that may end a session. The op releases at most ExpireSlice resources itself.
func (p Profile) ending(session SessionID) Profile {
	p.Ends, p.Cost = session, SessionEndCost(ExpireSlice)
	return p
}

// wrapping returns the profile of an op that wraps inner, given the wrapper's base profile.
func (p Profile) wrapping(inner Op) Profile {
	return ProfileOf(inner).plus(p.Bytes).in(ClassPoint)
}

package command

import "sync"

// What there is to know of a kind beside its fields stands in one table, with a row for each: what
// it is called, which names it concerns, and whether it may change their owners. A row without one
// of these does not compile, and a kind without a row is refused by every decoder. What the machine
// does with it stands in a table of package fsm.

// row is what there is to know of a kind.
type row struct {
	word  string
	codec codec
	names func(Op) (names []Name, ok bool)
	claim func(Op) Claim
	since uint32 // the machine version, of a kind that came after the first
}

// rows has each row at the number of its kind. Every command is looked up several times.
var rows []row

var noRow row

// rowOf finds the row of a kind; that of an unknown kind is empty.
func rowOf(kind Kind) (r *row, known bool) {
	if int(kind) >= len(rows) {
		return &noRow, false
	}
	return &rows[kind], rows[kind].word != ""
}

// describe adds a kind. The word is what "coordd inspect" calls it, and never changes.
func describe[T Op, P fields[T]](
	word string,
	names func(T) (names []Name, ok bool),
	claim func(T) Claim,
) {
	var zero T
	if _, twice := rowOf(zero.Kind()); twice {
		panic("two commands have the kind of " + word)
	}
	rows = append(rows, make([]row, max(0, int(zero.Kind())+1-len(rows)))...)
	rows[zero.Kind()] = row{
		word:  word,
		codec: codecOf[T, P](),
		names: func(op Op) ([]Name, bool) { return names(op.(T)) },
		claim: func(op Op) Claim { return claim(op.(T)) },
	}
}

// Word is what the kind is called in the JSON of "coordd inspect"; empty when this build does not
// know it.
func (k Kind) Word() string {
	row, _ := rowOf(k)
	return row.word
}

// NamesOf lists the names that an op reads or writes, in the order in which it states them; ok is
// false when they cannot be listed without running it (a script) or are all names of a database
// (SCAN and its like).
func NamesOf(op Op) (names []Name, ok bool) {
	if row, known := rowOf(op.Kind()); known {
		if _, malformed := op.(Malformed); !malformed {
			return row.names(op)
		}
	}
	return nil, true
}

// Claim is what an op may do to the owners of its names.
type Claim uint8

// The claims.
const (
	Keeps          Claim = iota // it leaves them
	Takes                       // a free name may get one, or the asker's own hold ends
	Replaces                    // it overwrites or deletes whoever stands there
	EndsHolds                   // it ends a session, and with it holds on names that it does not list
	DependsOnParts              // it has other ops in it, or is a script
)

// ClaimOf tells what an op may do to owners.
func ClaimOf(op Op) Claim {
	if row, known := rowOf(op.Kind()); known {
		if _, malformed := op.(Malformed); !malformed {
			return row.claim(op)
		}
	}
	return Keeps
}

func keeps[T Op](T) Claim          { return Keeps }
func takes[T Op](T) Claim          { return Takes }
func replaces[T Op](T) Claim       { return Replaces }
func endsHolds[T Op](T) Claim      { return EndsHolds }
func dependsOnParts[T Op](T) Claim { return DependsOnParts }

func replacesUnless(conditional bool) Claim {
	if conditional {
		return Takes
	}
	return Replaces
}

// The names of ops: none, those of a whole database, one, several, or that of a native lock.

func nowhere[T Op](T) ([]Name, bool) { return nil, true }

func anywhere[T Op](T) ([]Name, bool) { return nil, false }

func one[T Op](name func(T) Name) func(T) ([]Name, bool) {
	return func(op T) ([]Name, bool) { return []Name{name(op)}, true }
}

func several[T Op](names func(T) []Name) func(T) ([]Name, bool) {
	return func(op T) ([]Name, bool) { return names(op), true }
}

func lock[T Op](name func(T) string) func(T) ([]Name, bool) {
	return func(op T) ([]Name, bool) { return []Name{{Key: name(op)}}, true }
}

// fields is implemented by a pointer to each op. Its method lists the fields in the order in which
// they lie in the log. That never changes for a released op: a new field is a new kind.
type fields[T any] interface {
	*T
	code(*coder)
}

// codec writes and reads the fields of one kind.
type codec struct {
	write func(*coder, Op)
	read  func(*coder) Op
}

func codecOf[T Op, P fields[T]]() codec {
	// A value whose fields are coded must lie in memory that is shared with the coder; this is where
	// it does.
	spare := &sync.Pool{New: func() any { return new(T) }}
	use := func(c *coder, before T) (after T) {
		value := spare.Get().(*T)
		*value = before
		P(value).code(c)
		after = *value
		var nothing T
		*value = nothing
		spare.Put(value)
		return after
	}
	return codec{
		write: func(c *coder, op Op) { use(c, op.(T)) },
		read: func(c *coder) Op {
			var empty T
			return use(c, empty)
		},
	}
}

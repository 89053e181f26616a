package command

import "github.com/coordd/coordd/fsm/internal/versions"

// SetAdd adds members to a set and counts the new ones (SADD).
type SetAdd struct {
	Name    Name     `inspect:"name"`
	Members [][]byte `inspect:"members"`
}

// Kind implements Op.
func (SetAdd) Kind() Kind { return KindSetAdd }

// ReadOnly implements Op.
func (SetAdd) ReadOnly() bool { return false }

// Bytes implements Sized.
func (o SetAdd) Bytes() int { return textBytes(o.Members) }

func (o SetAdd) elements() ([][]byte, int64) { return o.Members, 0 }

func (o *SetAdd) code(c *coder) { c.name(&o.Name); c.texts(&o.Members) }

// SetPop removes random members, which it chooses as MemberRandom does (SPOP).
type SetPop struct {
	Name  Name   `inspect:"name"`
	Seed  uint64 `inspect:"-"`
	Count int64  `inspect:"count"`
	Many  bool   `inspect:"-"`
}

// Kind implements Op.
func (SetPop) Kind() Kind { return KindSetPop }

// ReadOnly implements Op.
func (SetPop) ReadOnly() bool { return false }

func (o SetPop) elements() ([][]byte, int64) { return nil, o.Count }

func (o SetPop) withSeed(seed uint64) Op {
	o.Seed = seed
	return o
}

func (o *SetPop) code(c *coder) {
	c.name(&o.Name)
	c.Uint(&o.Seed)
	c.Int(&o.Count)
	c.Bool(&o.Many)
}

// SetMove moves a member to another set and returns whether it existed (SMOVE).
type SetMove struct {
	From   Name   `inspect:"from"`
	To     Name   `inspect:"to"`
	Member []byte `inspect:"member"`
}

// Kind implements Op.
func (SetMove) Kind() Kind { return KindSetMove }

// ReadOnly implements Op.
func (SetMove) ReadOnly() bool { return false }

// Bytes implements Sized.
func (o SetMove) Bytes() int { return len(o.Member) }

func (o SetMove) elements() ([][]byte, int64) { return [][]byte{o.Member}, 0 }

func (o *SetMove) code(c *coder) { c.name(&o.From); c.name(&o.To); c.Data(&o.Member) }

// Combination is a set operation.
type Combination uint8

// The combinations.
const (
	Intersection Combination = 0 // members of all sets
	Union        Combination = 1
	Difference   Combination = 2 // members of only the first set
)

// SetCombine returns a combination of sets (SINTER, SUNION, SDIFF). With Counted it returns the
// number of members, capped at Limit unless that is 0 (SINTERCARD).
type SetCombine struct {
	Names   []Name      `inspect:"names"`
	How     Combination `inspect:"how"`
	Counted bool        `inspect:"-"`
	Limit   int64       `inspect:"limit"`
}

// Kind implements Op.
func (SetCombine) Kind() Kind { return KindSetCombine }

// ReadOnly implements Op.
func (SetCombine) ReadOnly() bool { return true }

func (o SetCombine) elements() ([][]byte, int64) { return nil, o.Limit }

func (o *SetCombine) code(c *coder) {
	c.names(&o.Names)
	c.Byte((*byte)(&o.How), byte(Difference))
	c.Bool(&o.Counted)
	c.Int(&o.Limit)
}

// SetStore overwrites a name with a combination of sets and returns its size (SINTERSTORE,
// SUNIONSTORE, SDIFFSTORE).
type SetStore struct {
	To    Name        `inspect:"to"`
	Names []Name      `inspect:"names"`
	How   Combination `inspect:"how"`
}

// Kind implements Op.
func (SetStore) Kind() Kind { return KindSetStore }

// ReadOnly implements Op.
func (SetStore) ReadOnly() bool { return false }

func (o SetStore) event() string {
	return [...]string{"ssinterstore", "ssunionstore", "ssdiffstore"}[o.How]
}

func (o *SetStore) code(c *coder) {
	c.name(&o.To)
	c.names(&o.Names)
	c.Byte((*byte)(&o.How), byte(Difference))
}

func init() {
	introduce(versions.Collections, "set_add", one(func(o SetAdd) Name { return o.Name }), takes,
		point, elementEvent("ssadd"))
	introduce(versions.Collections, "set_pop", one(func(o SetPop) Name { return o.Name }), takes,
		point, elementEvent("sspop"))
	introduce(versions.Collections, "set_move",
		several(func(o SetMove) []Name { return []Name{o.From, o.To} }), takes, point, setMoveEvents)
	introduce(versions.Collections, "set_combine",
		several(func(o SetCombine) []Name { return o.Names }), keeps, rangeRead, noEvents)
	introduce(versions.Collections, "set_store",
		several(func(o SetStore) []Name { return append([]Name{o.To}, o.Names...) }), replaces, point,
		keyEventBy(SetStore.event))
}

func setMoveEvents(op Op, name Name, removed bool) string {
	if name == op.(SetMove).From || removed {
		return elementEvents("ssrem", removed)
	}
	return "ssadd"
}

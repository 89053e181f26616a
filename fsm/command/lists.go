package command

import "github.com/coordd/coordd/fsm/internal/versions"

// End is an end of a list.
type End uint8

// The ends.
const (
	Head End = 0 // the left one
	Tail End = 1
)

func (c *coder) end(v *End) { c.Byte((*byte)(v), byte(Tail)) }

func (e End) pushEvent() string { return [...]string{Head: "llpush", Tail: "lrpush"}[e] }

func (e End) popEvent() string { return [...]string{Head: "llpop", Tail: "lrpop"}[e] }

// ListPush adds items to one end, in order, and returns the length (LPUSH, RPUSH). With IfPresent
// it does not create the list (LPUSHX, RPUSHX).
type ListPush struct {
	Name      Name     `inspect:"name"`
	Items     [][]byte `inspect:"items"`
	End       End      `inspect:"end"`
	IfPresent bool     `inspect:"if_present"`
}

// Kind implements Op.
func (ListPush) Kind() Kind { return KindListPush }

// ReadOnly implements Op.
func (ListPush) ReadOnly() bool { return false }

// Bytes implements Sized.
func (o ListPush) Bytes() int { return textBytes(o.Items) }

func (o ListPush) elements() ([][]byte, int64) { return o.Items, 0 }

func (o *ListPush) code(c *coder) {
	c.name(&o.Name)
	c.texts(&o.Items)
	c.end(&o.End)
	c.Bool(&o.IfPresent)
}

// PopReply selects the reply format of a pop.
type PopReply uint8

// The formats.
const (
	PopOne      PopReply = 0 // the element, or nil (LPOP, ZPOPMIN)
	PopMany     PopReply = 1 // a list (LPOP with a count)
	PopNamedOne PopReply = 2 // [name, element] (BLPOP, BZPOPMIN)
	PopNamed    PopReply = 3 // [name, [element, …]] (LMPOP, ZMPOP)
)

// ListPop removes items from one end of the first list that is not empty.
type ListPop struct {
	Names []Name   `inspect:"names"`
	End   End      `inspect:"end"`
	Count int64    `inspect:"count"`
	Reply PopReply `inspect:"-"`
}

// Kind implements Op.
func (ListPop) Kind() Kind { return KindListPop }

// ReadOnly implements Op.
func (ListPop) ReadOnly() bool { return false }

func (o ListPop) elements() ([][]byte, int64) { return nil, o.Count }

func (o *ListPop) code(c *coder) {
	c.names(&o.Names)
	c.end(&o.End)
	c.Int(&o.Count)
	c.Byte((*byte)(&o.Reply), byte(PopNamed))
}

// ListMove moves an item to another list, or within the same list, and returns it (LMOVE,
// RPOPLPUSH).
type ListMove struct {
	From    Name `inspect:"from"`
	To      Name `inspect:"to"`
	FromEnd End  `inspect:"from_end"`
	ToEnd   End  `inspect:"to_end"`
}

// Kind implements Op.
func (ListMove) Kind() Kind { return KindListMove }

// ReadOnly implements Op.
func (ListMove) ReadOnly() bool { return false }

func (o *ListMove) code(c *coder) {
	c.name(&o.From)
	c.name(&o.To)
	c.end(&o.FromEnd)
	c.end(&o.ToEnd)
}

// ListRange returns the items from Start to End inclusive (LRANGE), or with One the item at Start
// (LINDEX). Negative indexes count from the tail.
type ListRange struct {
	Name  Name  `inspect:"name"`
	Start int64 `inspect:"start"`
	End   int64 `inspect:"end"`
	One   bool  `inspect:"-"`
}

// Kind implements Op.
func (ListRange) Kind() Kind { return KindListRange }

// ReadOnly implements Op.
func (ListRange) ReadOnly() bool { return true }

func (o *ListRange) code(c *coder) {
	c.name(&o.Name)
	c.Int(&o.Start)
	c.Int(&o.End)
	c.Bool(&o.One)
}

// ListPosition finds items that equal Value (LPOS). Rank selects the first match to return,
// counting from the tail if negative. With Many the reply is an array of at most Count indexes (0
// for all); otherwise it is one index. Within limits the items that are compared (0 for all).
type ListPosition struct {
	Name   Name   `inspect:"name"`
	Value  []byte `inspect:"value"`
	Rank   int64  `inspect:"rank"`
	Count  int64  `inspect:"count"`
	Within int64  `inspect:"within"`
	Many   bool   `inspect:"-"`
}

// Kind implements Op.
func (ListPosition) Kind() Kind { return KindListPosition }

// ReadOnly implements Op.
func (ListPosition) ReadOnly() bool { return true }

// Bytes implements Sized.
func (o ListPosition) Bytes() int { return len(o.Value) }

func (o ListPosition) elements() ([][]byte, int64) {
	return [][]byte{o.Value}, min(o.Count, o.Within)
}

func (o *ListPosition) code(c *coder) {
	c.name(&o.Name)
	c.Data(&o.Value)
	c.Int(&o.Rank)
	c.Int(&o.Count)
	c.Int(&o.Within)
	c.Bool(&o.Many)
}

// ListSet replaces an item (LSET).
type ListSet struct {
	Name  Name   `inspect:"name"`
	Index int64  `inspect:"index"`
	Value []byte `inspect:"value"`
}

// Kind implements Op.
func (ListSet) Kind() Kind { return KindListSet }

// ReadOnly implements Op.
func (ListSet) ReadOnly() bool { return false }

// Bytes implements Sized.
func (o ListSet) Bytes() int { return len(o.Value) }

func (o ListSet) elements() ([][]byte, int64) { return [][]byte{o.Value}, 0 }

func (o *ListSet) code(c *coder) { c.name(&o.Name); c.Int(&o.Index); c.Data(&o.Value) }

// ListInsert inserts Value next to the first item that equals Pivot (LINSERT). It returns the
// length, 0 if the list does not exist, or -1 if the pivot is not found.
type ListInsert struct {
	Name  Name   `inspect:"name"`
	After bool   `inspect:"after"`
	Pivot []byte `inspect:"pivot"`
	Value []byte `inspect:"value"`
}

// Kind implements Op.
func (ListInsert) Kind() Kind { return KindListInsert }

// ReadOnly implements Op.
func (ListInsert) ReadOnly() bool { return false }

// Bytes implements Sized.
func (o ListInsert) Bytes() int { return len(o.Pivot) + len(o.Value) }

func (o ListInsert) elements() ([][]byte, int64) { return [][]byte{o.Pivot, o.Value}, 0 }

func (o *ListInsert) code(c *coder) {
	c.name(&o.Name)
	c.Bool(&o.After)
	c.Data(&o.Pivot)
	c.Data(&o.Value)
}

// ListRemove removes items that equal Value and returns their number (LREM): the first Count, the
// last -Count, or all if Count is 0.
type ListRemove struct {
	Name  Name   `inspect:"name"`
	Count int64  `inspect:"count"`
	Value []byte `inspect:"value"`
}

// Kind implements Op.
func (ListRemove) Kind() Kind { return KindListRemove }

// ReadOnly implements Op.
func (ListRemove) ReadOnly() bool { return false }

// Bytes implements Sized.
func (o ListRemove) Bytes() int { return len(o.Value) }

func (o ListRemove) elements() ([][]byte, int64) { return [][]byte{o.Value}, 0 }

func (o *ListRemove) code(c *coder) { c.name(&o.Name); c.Int(&o.Count); c.Data(&o.Value) }

// ListTrim keeps only the items from Start to End (LTRIM).
type ListTrim struct {
	Name  Name  `inspect:"name"`
	Start int64 `inspect:"start"`
	End   int64 `inspect:"end"`
}

// Kind implements Op.
func (ListTrim) Kind() Kind { return KindListTrim }

// ReadOnly implements Op.
func (ListTrim) ReadOnly() bool { return false }

func (o *ListTrim) code(c *coder) { c.name(&o.Name); c.Int(&o.Start); c.Int(&o.End) }

func init() {
	introduce(versions.Collections, "list_push", one(func(o ListPush) Name { return o.Name }), takes,
		point, elementEventBy(func(o ListPush) string { return o.End.pushEvent() }))
	introduce(versions.Collections, "list_pop", several(func(o ListPop) []Name { return o.Names }),
		takes, point, elementEventBy(func(o ListPop) string { return o.End.popEvent() }))
	introduce(versions.Collections, "list_move",
		several(func(o ListMove) []Name { return []Name{o.From, o.To} }), takes, point, listMoveEvents)
	introduce(versions.Collections, "list_range", one(func(o ListRange) Name { return o.Name }), keeps,
		rangeRead, noEvents)
	introduce(versions.Collections, "list_position", one(func(o ListPosition) Name { return o.Name }),
		keeps, rangeRead, noEvents)
	introduce(versions.Collections, "list_set", one(func(o ListSet) Name { return o.Name }), keeps,
		point, elementEvent("llset"))
	introduce(versions.Collections, "list_insert", one(func(o ListInsert) Name { return o.Name }),
		keeps, point, elementEvent("llinsert"))
	introduce(versions.Collections, "list_remove", one(func(o ListRemove) Name { return o.Name }),
		takes, point, elementEvent("llrem"))
	introduce(versions.Collections, "list_trim", one(func(o ListTrim) Name { return o.Name }), takes,
		point, elementEvent("lltrim"))
}

func listMoveEvents(op Op, name Name, removed bool) string {
	switch o := op.(ListMove); {
	case o.From == o.To && !removed:
		return o.ToEnd.pushEvent() + " " + o.FromEnd.popEvent()
	case name == o.From || removed:
		return elementEvents(o.FromEnd.popEvent(), removed)
	default:
		return o.ToEnd.pushEvent()
	}
}

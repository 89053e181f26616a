package command

import "github.com/coordd/coordd/fsm/internal/versions"

// Redis' collections: hashes, sets and sorted sets have members, each with a value or without;
// lists have items. What is asked of all of them in the same way stands here, and what concerns one
// type in a file of its own.

// Collection is the type of a name that has members or items.
type Collection uint8

// The types. Their numbers are those that the state has for what holds a name.
const (
	Hash      Collection = 4
	List      Collection = 5
	MemberSet Collection = 6
	SortedSet Collection = 7
)

// String is the type as TYPE answers it.
func (c Collection) String() string {
	switch c {
	case Hash:
		return "hash"
	case List:
		return "list"
	case MemberSet:
		return "set"
	case SortedSet:
		return "zset"
	}
	return "none"
}

func (c *coder) collection(v *Collection) {
	c.Byte((*byte)(v), byte(SortedSet))
	if !c.Writing && *v < Hash {
		c.Fail()
	}
}

func (c *coder) texts(v *[][]byte) {
	list(c, v, func(c *coder, text *[]byte) { c.Data(text) })
}

// textBytes returns an upper bound of the encoded size of texts.
func textBytes[T string | []byte](texts []T) (bytes int) {
	const length = 5
	for _, text := range texts {
		bytes += length + len(text)
	}
	return bytes
}

// CollectionSize counts members or items (HLEN, LLEN, SCARD, ZCARD).
type CollectionSize struct {
	Name Name       `told:"name"`
	Type Collection `told:"type"`
}

// Kind implements Op.
func (CollectionSize) Kind() Kind { return KindCollectionSize }

// ReadOnly implements Op.
func (CollectionSize) ReadOnly() bool { return true }

func (o *CollectionSize) code(c *coder) { c.name(&o.Name); c.collection(&o.Type) }

// MemberForm says what is answered of a member.
type MemberForm uint8

// The forms.
const (
	MemberValue  MemberForm = 0 // its value or score, or nil (HGET, ZSCORE)
	MemberExists MemberForm = 1 // 1 or 0 (HEXISTS, SISMEMBER)
	MemberLength MemberForm = 2 // the length of its value in bytes (HSTRLEN)
)

// Members reads members by name. With Many the answer is a list (HMGET, SMISMEMBER, ZMSCORE), and
// otherwise there is one member.
type Members struct {
	Name    Name       `told:"name"`
	Type    Collection `told:"type"`
	Members [][]byte   `told:"members"`
	Form    MemberForm `told:"form"`
	Many    bool       `told:"-"`
}

// Kind implements Op.
func (Members) Kind() Kind { return KindMembers }

// ReadOnly implements Op.
func (Members) ReadOnly() bool { return true }

// Bytes implements Sized.
func (o Members) Bytes() int { return textBytes(o.Members) }

func (o Members) elements() ([][]byte, int64) { return o.Members, 0 }

func (o *Members) code(c *coder) {
	c.name(&o.Name)
	c.collection(&o.Type)
	c.texts(&o.Members)
	c.Byte((*byte)(&o.Form), byte(MemberLength))
	c.Bool(&o.Many)
}

// MemberRemove takes members out (HDEL, SREM, ZREM) and counts them. A collection without members
// is gone.
type MemberRemove struct {
	Name    Name       `told:"name"`
	Type    Collection `told:"type"`
	Members [][]byte   `told:"members"`
}

// Kind implements Op.
func (MemberRemove) Kind() Kind { return KindMemberRemove }

// ReadOnly implements Op.
func (MemberRemove) ReadOnly() bool { return false }

// Bytes implements Sized.
func (o MemberRemove) Bytes() int { return textBytes(o.Members) }

func (o MemberRemove) elements() ([][]byte, int64) { return o.Members, 0 }

func (o MemberRemove) event() string {
	return map[Collection]string{Hash: "hhdel", MemberSet: "ssrem", SortedSet: "zzrem"}[o.Type]
}

func (o *MemberRemove) code(c *coder) {
	c.name(&o.Name)
	c.collection(&o.Type)
	c.texts(&o.Members)
}

// MemberPart says which part of members is listed.
type MemberPart uint8

// The parts.
const (
	MemberNames  MemberPart = 0 // HKEYS, SMEMBERS
	MemberValues MemberPart = 1 // HVALS
	MemberPairs  MemberPart = 2 // HGETALL
)

// MemberList lists all members, in an order that changes with each of them.
type MemberList struct {
	Name Name       `told:"name"`
	Type Collection `told:"type"`
	Part MemberPart `told:"part"`
}

// Kind implements Op.
func (MemberList) Kind() Kind { return KindMemberList }

// ReadOnly implements Op.
func (MemberList) ReadOnly() bool { return true }

func (o *MemberList) code(c *coder) {
	c.name(&o.Name)
	c.collection(&o.Type)
	c.Byte((*byte)(&o.Part), byte(MemberPairs))
}

// MemberScan walks members as Scan walks names (HSCAN, SSCAN, ZSCAN). The reply is [next cursor,
// members]; without Bare, those of hashes and sorted sets have their value or score behind them.
type MemberScan struct {
	Name   Name       `told:"name"`
	Type   Collection `told:"type"`
	Cursor uint64     `told:"cursor"`
	Match  string     `told:"match"` // glob; empty for all
	Count  int64      `told:"count"`
	Bare   bool       `told:"-"`
}

// Kind implements Op.
func (MemberScan) Kind() Kind { return KindMemberScan }

// ReadOnly implements Op.
func (MemberScan) ReadOnly() bool { return true }

// Bytes implements Sized.
func (o MemberScan) Bytes() int { return len(o.Match) }

func (o *MemberScan) code(c *coder) {
	c.name(&o.Name)
	c.collection(&o.Type)
	c.Uint(&o.Cursor)
	c.Text(&o.Match)
	c.Int(&o.Count)
	c.Bool(&o.Bare)
}

// MemberRandom answers members chosen by Seed (HRANDFIELD, SRANDMEMBER, ZRANDMEMBER): one, or with
// Many a list of Count different ones, or of -Count that may repeat. The door makes the seed, since
// every node must choose the same.
type MemberRandom struct {
	Name  Name       `told:"name"`
	Type  Collection `told:"type"`
	Seed  uint64     `told:"-"`
	Count int64      `told:"count"`
	Many  bool       `told:"-"`
	Pairs bool       `told:"-"` // with values or scores
}

// Kind implements Op.
func (MemberRandom) Kind() Kind { return KindMemberRandom }

// ReadOnly implements Op.
func (MemberRandom) ReadOnly() bool { return true }

func (o MemberRandom) withSeed(seed uint64) Op {
	o.Seed = seed
	return o
}

func (o *MemberRandom) code(c *coder) {
	c.name(&o.Name)
	c.collection(&o.Type)
	c.Uint(&o.Seed)
	c.Int(&o.Count)
	c.Bool(&o.Many)
	c.Bool(&o.Pairs)
}

func init() {
	introduce(versions.Collections, "collection_size",
		one(func(o CollectionSize) Name { return o.Name }), keeps, point, noEvents)
	introduce(versions.Collections, "members", one(func(o Members) Name { return o.Name }), keeps,
		point, noEvents)
	introduce(versions.Collections, "member_remove", one(func(o MemberRemove) Name { return o.Name }),
		takes, point, elementEventBy(MemberRemove.event))
	introduce(versions.Collections, "member_list", one(func(o MemberList) Name { return o.Name }),
		keeps, rangeRead, noEvents)
	introduce(versions.Collections, "member_scan", one(func(o MemberScan) Name { return o.Name }),
		keeps, point, noEvents)
	introduce(versions.Collections, "member_random", one(func(o MemberRandom) Name { return o.Name }),
		keeps, point, noEvents)
}

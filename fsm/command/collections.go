package command

import "github.com/coordd/coordd/fsm/internal/versions"

// Redis collections. Hashes, sets and sorted sets have members, with or without a value; lists have
// items. This file has the ops that the types share. Each type has a file for its own ops.

// Collection is the type of a key that has members or items.
type Collection uint8

// The types. The numbers equal those that the state uses for the type of a name.
const (
	Hash      Collection = 4
	List      Collection = 5
	MemberSet Collection = 6
	SortedSet Collection = 7
)

// String returns the type as TYPE reports it.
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
	Name Name       `inspect:"name"`
	Type Collection `inspect:"type"`
}

// Kind implements Op.
func (CollectionSize) Kind() Kind { return KindCollectionSize }

// ReadOnly implements Op.
func (CollectionSize) ReadOnly() bool { return true }

func (o *CollectionSize) code(c *coder) { c.name(&o.Name); c.collection(&o.Type) }

// MemberForm selects what is returned for a member.
type MemberForm uint8

// The forms.
const (
	MemberValue  MemberForm = 0 // its value or score, or nil (HGET, ZSCORE)
	MemberExists MemberForm = 1 // 1 or 0 (HEXISTS, SISMEMBER)
	MemberLength MemberForm = 2 // the length of its value in bytes (HSTRLEN)
)

// Members reads members by name. With Many the reply is an array (HMGET, SMISMEMBER, ZMSCORE);
// otherwise the op has exactly one member.
type Members struct {
	Name    Name       `inspect:"name"`
	Type    Collection `inspect:"type"`
	Members [][]byte   `inspect:"members"`
	Form    MemberForm `inspect:"form"`
	Many    bool       `inspect:"-"`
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

// MemberRemove removes members (HDEL, SREM, ZREM) and returns how many existed. Removing the last
// member deletes the key.
type MemberRemove struct {
	Name    Name       `inspect:"name"`
	Type    Collection `inspect:"type"`
	Members [][]byte   `inspect:"members"`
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

// MemberPart selects what MemberList returns.
type MemberPart uint8

// The parts.
const (
	MemberNames  MemberPart = 0 // HKEYS, SMEMBERS
	MemberValues MemberPart = 1 // HVALS
	MemberPairs  MemberPart = 2 // HGETALL
)

// MemberList returns all members, in the order of their hashes.
type MemberList struct {
	Name Name       `inspect:"name"`
	Type Collection `inspect:"type"`
	Part MemberPart `inspect:"part"`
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

// MemberScan iterates over members as Scan does over names (HSCAN, SSCAN, ZSCAN). The reply is
// [next cursor, members]. Unless Bare is set, each member of a hash or sorted set is followed by
// its value or score.
type MemberScan struct {
	Name   Name       `inspect:"name"`
	Type   Collection `inspect:"type"`
	Cursor uint64     `inspect:"cursor"`
	Match  string     `inspect:"match"` // glob; empty for all
	Count  int64      `inspect:"count"`
	Bare   bool       `inspect:"-"`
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

// MemberRandom returns random members (HRANDFIELD, SRANDMEMBER, ZRANDMEMBER): one, or with Many an
// array of Count distinct members or of -Count members that may repeat. The receiving node sets
// Seed, so that all nodes choose the same members.
type MemberRandom struct {
	Name  Name       `inspect:"name"`
	Type  Collection `inspect:"type"`
	Seed  uint64     `inspect:"-"`
	Count int64      `inspect:"count"`
	Many  bool       `inspect:"-"`
	Pairs bool       `inspect:"-"` // with values or scores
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

package command

import "github.com/coordd/coordd/fsm/internal/versions"

// FieldValue is one field of a hash with its value.
type FieldValue struct {
	Field []byte `inspect:"field"`
	Value []byte `inspect:"value"`
}

// HashReply selects the reply format of a HashSet.
type HashReply uint8

// The formats.
const (
	HashReplyAdded  HashReply = 0 // how many fields are new (HSET, HSETNX)
	HashReplyStatus HashReply = 1 // OK (HMSET)
)

// HashSet sets fields (HSET, HMSET), or with IfAbsent only fields that do not exist (HSETNX).
type HashSet struct {
	Name     Name         `inspect:"name"`
	Fields   []FieldValue `inspect:"fields"`
	IfAbsent bool         `inspect:"if_absent"`
	Reply    HashReply    `inspect:"-"`
}

// Kind implements Op.
func (HashSet) Kind() Kind { return KindHashSet }

// ReadOnly implements Op.
func (HashSet) ReadOnly() bool { return false }

// Bytes implements Sized.
func (o HashSet) Bytes() (bytes int) {
	for i := range o.Fields {
		bytes += 10 + len(o.Fields[i].Field) + len(o.Fields[i].Value)
	}
	return bytes
}

func (o HashSet) elements() (elements [][]byte, _ int64) {
	for _, pair := range o.Fields {
		elements = append(elements, pair.Field, pair.Value)
	}
	return elements, 0
}

func (o *HashSet) code(c *coder) {
	c.name(&o.Name)
	list(c, &o.Fields, func(c *coder, pair *FieldValue) {
		c.Data(&pair.Field)
		c.Data(&pair.Value)
	})
	c.Bool(&o.IfAbsent)
	c.Byte((*byte)(&o.Reply), byte(HashReplyStatus))
}

// HashIncrement adds to the integer in a field (HINCRBY).
type HashIncrement struct {
	Name  Name   `inspect:"name"`
	Field []byte `inspect:"field"`
	Delta int64  `inspect:"delta"`
}

// Kind implements Op.
func (HashIncrement) Kind() Kind { return KindHashIncrement }

// ReadOnly implements Op.
func (HashIncrement) ReadOnly() bool { return false }

// Bytes implements Sized.
func (o HashIncrement) Bytes() int { return len(o.Field) }

func (o HashIncrement) elements() ([][]byte, int64) { return [][]byte{o.Field}, 0 }

func (o *HashIncrement) code(c *coder) { c.name(&o.Name); c.Data(&o.Field); c.Int(&o.Delta) }

// HashIncrementBy adds a floating-point number, given as text, to a field (HINCRBYFLOAT).
type HashIncrementBy struct {
	Name  Name   `inspect:"name"`
	Field []byte `inspect:"field"`
	Delta string `inspect:"delta"`
}

// Kind implements Op.
func (HashIncrementBy) Kind() Kind { return KindHashIncrementBy }

// ReadOnly implements Op.
func (HashIncrementBy) ReadOnly() bool { return false }

// Bytes implements Sized.
func (o HashIncrementBy) Bytes() int { return len(o.Field) + len(o.Delta) }

func (o HashIncrementBy) elements() ([][]byte, int64) { return [][]byte{o.Field}, 0 }

func (o *HashIncrementBy) code(c *coder) { c.name(&o.Name); c.Data(&o.Field); c.Text(&o.Delta) }

func init() {
	introduce(versions.Collections, "hash_set", one(func(o HashSet) Name { return o.Name }), takes,
		point, elementEvent("hhset"))
	introduce(versions.Collections, "hash_increment",
		one(func(o HashIncrement) Name { return o.Name }), takes, point, elementEvent("hhincrby"))
	introduce(versions.Collections, "hash_increment_by",
		one(func(o HashIncrementBy) Name { return o.Name }), takes, point, elementEvent("hhincrbyfloat"))
}

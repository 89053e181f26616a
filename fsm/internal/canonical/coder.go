package canonical

import (
	"encoding/binary"

	"github.com/coordd/coordd/fsm/internal/nocopy"
)

// Coder writes or reads fields. A writing Coder leaves the values alone, so that many may write the same ones at once. A reading Coder that meets bytes
// which are not canonical sets Failed, and reads zeros from then on.
type Coder struct {
	Writing bool
	Bytes   []byte // written so far, or still to be read
	Failed  bool
	// Lent says that the input will be overwritten, so that byte strings are copied out of it.
	Lent bool
	// Shared says that the input never changes, so that strings may refer to it.
	Shared bool
	// Arena provides the memory for strings and lists of one string. It may be nil.
	Arena *Arena
}

// Fail marks the input as not canonical.
func (c *Coder) Fail() { c.Failed, c.Bytes = true, nil }

// Uint codes an unsigned number.
func (c *Coder) Uint(v *uint64) {
	if c.Writing {
		c.writeUint(*v)
		return
	}
	*v = c.readUint()
}

// readUint is binary.Uvarint, but rejects all but the shortest encoding of a number.
func (c *Coder) readUint() (u uint64) {
	data := c.Bytes
	if len(data) > 0 && data[0] < 0x80 { // as most fields are
		c.Bytes = c.Bytes[1:]
		return uint64(data[0])
	}
	const last = binary.MaxVarintLen64 - 1 // the byte that has only the 64th bit
	weight := uint64(1)
	for i, b := range data {
		if b < 0x80 {
			if b == 0 || i > last || i == last && b > 1 {
				break
			}
			c.Bytes = c.Bytes[i+1:]
			return u + uint64(b)*weight
		}
		u, weight = u+uint64(b&0x7f)*weight, weight<<7
	}
	c.Fail()
	return 0
}

// writeUint is binary.AppendUvarint in place: appending to c.Bytes itself stores no pointer. It is
// small enough to be inlined, so that a field takes one call.
func (c *Coder) writeUint(u uint64) {
	for ; u >= 0x80; u >>= 7 {
		c.Bytes = append(c.Bytes, byte(u)|0x80)
	}
	c.Bytes = append(c.Bytes, byte(u))
}

// Int codes a signed number.
func (c *Coder) Int(v *int64) {
	if c.Writing {
		c.writeUint(uint64(*v)<<1 ^ uint64(*v>>63))
		return
	}
	u := c.readUint()
	*v = int64(u>>1) ^ -int64(u&1)
}

// Uint32 codes a number below 2^32.
func (c *Coder) Uint32(v *uint32) {
	if c.Writing {
		c.writeUint(uint64(*v))
		return
	}
	u := c.readUint()
	if u > 1<<32-1 {
		c.Fail()
		u = 0
	}
	*v = uint32(u)
}

// Byte codes one byte of at most max.
func (c *Coder) Byte(v *byte, max byte) {
	if c.Writing {
		c.Bytes = append(c.Bytes, *v)
		return
	}
	*v = 0
	if len(c.Bytes) == 0 || c.Bytes[0] > max {
		c.Fail()
		return
	}
	*v = c.Bytes[0]
	c.Bytes = c.Bytes[1:]
}

// Bool codes a truth value.
func (c *Coder) Bool(v *bool) {
	var b byte
	if *v {
		b = 1
	}
	c.Byte(&b, 1)
	if !c.Writing {
		*v = b == 1
	}
}

// Data codes a byte string. What is read shares memory with the input, unless that is lent.
func (c *Coder) Data(v *[]byte) {
	if c.Writing {
		if c.writeUint(uint64(len(*v))); len(*v) > 0 {
			c.Bytes = append(c.Bytes, *v...)
		}
		return
	}
	*v = c.take()
	if c.Lent && len(*v) > 0 {
		own := make([]byte, len(*v)) // without room behind it
		copy(own, *v)
		*v = own
	}
}

// take reads a byte string where it lies.
func (c *Coder) take() []byte {
	size := c.readUint()
	if size == 0 {
		return nil
	}
	if size > uint64(len(c.Bytes)) {
		c.Fail()
		return nil
	}
	data := c.Bytes[:size:size]
	c.Bytes = c.Bytes[size:]
	return data
}

// Text codes a string.
func (c *Coder) Text(v *string) {
	if c.Writing {
		if c.writeUint(uint64(len(*v))); len(*v) > 0 {
			c.Bytes = append(c.Bytes, *v...)
		}
		return
	}
	switch data := c.take(); {
	case c.Shared:
		*v = nocopy.String(data)
	case c.Arena != nil:
		*v = c.Arena.String(data)
	default:
		*v = string(data)
	}
}

// Texts codes a list of strings.
func (c *Coder) Texts(v *[]string) {
	switch n := c.Count(len(*v)); {
	case c.Writing:
	case n == 0:
		*v = nil
	case n == 1 && c.Arena != nil:
		*v = c.Arena.list()
	default:
		*v = make([]string, n)
	}
	for i := range *v {
		c.Text(&(*v)[i])
	}
}

// Hash codes 32 bytes.
func (c *Coder) Hash(v *[32]byte) {
	if c.Writing {
		c.Bytes = append(c.Bytes, v[:]...)
		return
	}
	if len(c.Bytes) < len(v) {
		c.Fail()
		return
	}
	copy(v[:], c.Bytes)
	c.Bytes = c.Bytes[len(v):]
}

// Count codes the length of a list. Each element takes at least one byte, so a hostile count cannot make the reader allocate more than it was sent.
func (c *Coder) Count(n int) int {
	size := uint64(n)
	c.Uint(&size)
	if !c.Writing && size > uint64(len(c.Bytes)) {
		c.Fail()
		return 0
	}
	return int(size)
}

// Lister is a Coder, or a type that embeds one.
type Lister interface {
	Count(n int) int
	IsWriting() bool
	HasFailed() bool
}

// IsWriting reports the direction.
func (c *Coder) IsWriting() bool { return c.Writing }

// HasFailed reports whether the input turned out not to be canonical.
func (c *Coder) HasFailed() bool { return c.Failed }

// List codes a slice with the given coding of one element.
func List[C Lister, T any](c C, items *[]T, element func(C, *T)) {
	n := c.Count(len(*items))
	if !c.IsWriting() {
		*items = nil
		if n > 0 {
			*items = make([]T, n)
		}
	}
	for i := range *items {
		if c.HasFailed() {
			return
		}
		element(c, &(*items)[i])
	}
}

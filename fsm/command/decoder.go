package command

import (
	"github.com/coordd/coordd/fsm/internal/canonical"
	"github.com/coordd/coordd/fsm/internal/nocopy"
)

// Decoder decodes entries like DecodeEntry, but reuses its memory for the list of commands and for
// the ops of an ordinary lock cycle: Numbered, HoldAcquire and HoldRelease. The zero Decoder is
// ready for use. It is not safe for concurrent use.
type Decoder struct {
	body     coder
	texts    canonical.Arena
	commands []Command
	numbered []Numbered
	acquires []HoldAcquire
	releases []HoldRelease
}

// Decode reads an entry. The commands and their ops are valid until the next call of Decode or
// Reset. The strings in them stay valid.
func (d *Decoder) Decode(data []byte) (Entry, error) {
	d.Reset()
	d.body.decoder = d
	return d.body.entry(data, &d.commands)
}

// Reset releases what the last entry refers to.
func (d *Decoder) Reset() {
	d.body = coder{}
	d.commands, d.numbered = emptied(d.commands), emptied(d.numbered)
	d.acquires, d.releases = emptied(d.acquires), emptied(d.releases)
}

func emptied[T any](list []T) []T {
	clear(list)
	return list[:0]
}

var numberedModel, acquireModel, releaseModel Op = Numbered{}, HoldAcquire{}, HoldRelease{}

// op reads the fields of a known kind.
func (c *coder) op(kind Kind) (op Op) {
	d := c.decoder
	switch {
	case d != nil && kind == KindNumbered:
		return readInPlace(c, &d.numbered, numberedModel)
	case d != nil && kind == KindHoldAcquire:
		c.Arena = &d.texts
		op = readInPlace(c, &d.acquires, acquireModel)
	case d != nil && kind == KindHoldRelease:
		c.Arena = &d.texts
		op = readInPlace(c, &d.releases, releaseModel)
	default:
		return rows[kind].codec.read(c)
	}
	c.Arena = nil // the state may keep the strings of other ops without copying them
	return op
}

// readInPlace reads an op into a new element of ops. If ops grows, earlier ops keep the old array.
func readInPlace[T Op, P fields[T]](c *coder, ops *[]T, model Op) Op {
	var zero T
	*ops = append(*ops, zero)
	op := &(*ops)[len(*ops)-1]
	P(op).code(c)
	return nocopy.Interface(model, op)
}

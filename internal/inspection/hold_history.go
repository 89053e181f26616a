package inspection

import (
	"encoding/binary"
	"slices"
	"unsafe"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
)

const (
	blockRows      = 144
	blockTextBytes = 8 << 10 // the texts of one row always fit
	maxWhyBytes    = 1024
	maxIDBytes     = 32 // of a native hold, its session and the length of its owner
)

// The texts of a row.
const (
	textName   = iota
	textHolder // after the IDs, the owner and any run, if the hold is native
	textReason
	textActor
	textWhy
	textCount
)

// ending groups the reasons for which holds end. All but endNormal are losses.
type ending uint8

const (
	endNormal ending = iota
	endExpired
	endDeleted // or overwritten
	endForced
)

func endingOf(reason string) ending {
	switch reason {
	case fsm.ReasonReleased, fsm.ReasonClosed, fsm.ReasonTransferred, fsm.ReasonCancelled:
		return endNormal
	case fsm.ReasonDeleted, fsm.ReasonOverwritten:
		return endDeleted
	case fsm.ReasonForced, fsm.ReasonKilled:
		return endForced
	}
	return endExpired
}

// rowFlags has a row's ending in its lowest bits, and the outcome of a run above these constants.
type rowFlags uint8

const (
	rowNative rowFlags = 4 << iota
	rowAdopted
	rowUnchecked
)

func (f rowFlags) ending() ending { return ending(f & 3) }

// row is an ended hold. It has no pointers, so the garbage collector does not scan the history.
type row struct {
	token        command.Token
	since, ended command.Instant
	ttlMs        int64
	bounds       [textCount + 1]uint16 // of its texts in the block
	client       uint8                 // index in the block, from 1; 0 for none
	database     uint8
	used         uint8 // see evidence.Used
	flags        rowFlags
}

// block is append-only, so a copy of it can be read without a lock.
type block struct {
	rows        []row
	texts       []byte
	clients     []*Client
	clientBytes int
	class       classHash // of the first row
	mixed       bool      // another row has another class
}

func (b *block) size() int {
	return cap(b.rows)*int(unsafe.Sizeof(row{})) + cap(b.texts) + b.clientBytes
}

func (b *block) text(r *row, which int) []byte { return b.texts[r.bounds[which]:r.bounds[which+1]] }

func (b *block) hold(r *row) PastHold {
	past := PastHold{
		Hold: Hold{
			Token: r.token, Holder: b.text(r, textHolder), Since: r.since, Ended: r.ended,
			TTLMs: r.ttlMs, Reason: string(b.text(r, textReason)),
			Adopted: r.flags&rowAdopted != 0, Unchecked: r.flags&rowUnchecked != 0,
		},
		Actor: string(b.text(r, textActor)), Why: string(b.text(r, textWhy)),
	}
	if r.flags&rowNative != 0 {
		past.ID, past.Holder = cutID(past.Holder)
		past.Session, past.Holder = cutID(past.Holder)
		end := 1 + int(past.Holder[0])
		past.Owner, past.Holder = past.Holder[1:end], past.Holder[end:]
		past.Run, past.Holder = cutRun(past.Holder, r.flags.outcome())
	}
	if r.client > 0 {
		past.Client = b.clients[r.client-1]
	}
	return past
}

func appendID(to []byte, id command.Position) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(to, id.Index), uint64(id.Offset))
}

func cutID(text []byte) (id command.Position, rest []byte) {
	index, n := binary.Uvarint(text)
	offset, m := binary.Uvarint(text[n:])
	return command.Position{Index: index, Offset: uint32(offset)}, text[n+m:]
}

func (b *block) add(key string, database uint8, past *PastHold, used uint8, flags rowFlags) {
	r := row{
		token: past.Token, since: past.Since, ended: past.Ended, ttlMs: past.TTLMs,
		database: database, used: used, flags: flags,
	}
	texts := b.texts
	r.bounds[textName] = uint16(len(texts))
	texts = append(texts, key...)
	r.bounds[textHolder] = uint16(len(texts))
	if !past.ID.IsZero() {
		texts, r.flags = appendID(appendID(texts, past.ID), past.Session), r.flags|rowNative
		texts = append(append(texts, uint8(len(past.Owner))), past.Owner...)
		texts, r.flags = past.Run.appendTo(texts), r.flags.withOutcome(past.Run.Outcome)
	}
	texts = append(texts, past.Holder...)
	r.bounds[textReason] = uint16(len(texts))
	texts = append(texts, past.Reason...)
	r.bounds[textActor] = uint16(len(texts))
	texts = append(texts, past.Actor...)
	r.bounds[textWhy] = uint16(len(texts))
	b.texts = append(texts, past.Why...)
	r.bounds[textCount] = uint16(len(b.texts))
	if past.Adopted {
		r.flags |= rowAdopted
	}
	if past.Unchecked {
		r.flags |= rowUnchecked
	}
	if past.Client != nil {
		if r.client = uint8(slices.Index(b.clients, past.Client) + 1); r.client == 0 {
			b.clients = append(b.clients, past.Client)
			r.client = uint8(len(b.clients))
			b.clientBytes += past.Client.heapBytes()
		}
	}
	b.rows = append(b.rows, r)
}

// holdHistory keeps holds that have ended.
type holdHistory struct {
	usage
	blocks  [partitions][]block         // oldest first
	evicted [partitions]command.Instant // the latest end among the rows that were dropped
}

// keep adds a hold to the history. Losses have their own memory, so that the holds that end
// normally cannot displace them.
func (k *knowledge) keep(class classHash, name command.Name, past *PastHold, used uint8) {
	history, limit, ending := &k.history, maxHistoryBytes, endingOf(past.Reason)
	if ending != endNormal {
		history, limit = &k.losses, maxLossBytes
		past.Actor, past.Why = clip(past.Actor, maxTextBytes), clip(past.Why, maxWhyBytes)
	}
	key := clip(name.Key, command.MaxNameBytes)
	b := history.open(class, len(key)+maxIDBytes+len(past.Owner)+len(past.Holder)+
		len(past.Reason)+len(past.Actor)+len(past.Why)+past.Run.maxBytes())
	before := b.size()
	b.add(key, name.Database, past, used, rowFlags(ending))
	if grown := b.size() - before; grown > 0 {
		history.add(class.partition(), grown)
	}
	for history.total > limit {
		history.evict(history.largest(), &k.tallies)
	}
}

// open returns a block with room for one more row. A partition's first block grows with its rows,
// because most classes have few.
func (h *holdHistory) open(class classHash, textBytes int) *block {
	partition := class.partition()
	blocks := h.blocks[partition]
	if n := len(blocks); n == 0 || len(blocks[n-1].rows) == blockRows ||
		len(blocks[n-1].texts)+textBytes > blockTextBytes {
		b := block{class: class}
		if n > 0 {
			b.rows, b.texts = make([]row, 0, blockRows), make([]byte, 0, blockTextBytes)
		}
		blocks = append(blocks, b)
		h.blocks[partition] = blocks
		h.add(partition, b.size())
	}
	b := &blocks[len(blocks)-1]
	b.mixed = b.mixed || b.class != class
	return b
}

func (h *holdHistory) evict(partition uint8, to *tallies) {
	blocks := h.blocks[partition]
	h.evicted[partition] = max(h.evicted[partition], to.addBlock(&blocks[0]))
	h.add(partition, -blocks[0].size())
	blocks[0], blocks = block{}, blocks[1:]
	if len(blocks)&(len(blocks)-1) == 0 {
		blocks = slices.Clone(blocks) // a partition that shrinks gives its array back
	}
	h.blocks[partition] = blocks
}

// all returns a copy of the blocks.
func (h *holdHistory) all() []block { return slices.Concat(h.blocks[:]...) }

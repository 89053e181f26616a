package inspection

import (
	"slices"
	"unsafe"

	"github.com/coordd/coordd/fsm/command"
)

const (
	blockRows      = 144
	blockTextBytes = 8 << 10 // the texts of one row always fit
	blockBytes     = blockRows*int(unsafe.Sizeof(row{})) + blockTextBytes
	maxWhyBytes    = 1024
)

// The texts of a row.
const (
	textName = iota
	textHolder
	textReason
	textActor
	textWhy
	textCount
)

// row is an ended hold. It has no pointers, so the garbage collector does not scan the history.
type row struct {
	token        command.Token
	since, ended command.Instant
	ttlMs        int64
	bounds       [textCount + 1]uint16 // of its texts in the block
	client       uint8                 // index in the block, from 1; 0 for none
	database     uint8
	used         uint8 // see record.used
	native       bool  // only for statistics, since the replicated state has the native history
}

// block is append-only, so a copy of it can be read without a lock.
type block struct {
	rows    []row
	texts   []byte
	clients []*Client
	bytes   int
}

func (b *block) text(r *row, which int) []byte { return b.texts[r.bounds[which]:r.bounds[which+1]] }

func (b *block) hold(r *row) PastHold {
	past := PastHold{
		Hold: Hold{
			Token: r.token, Holder: b.text(r, textHolder), Since: r.since, Ended: r.ended,
			TTLMs: r.ttlMs, Reason: string(b.text(r, textReason)),
		},
		Actor: string(b.text(r, textActor)), Why: string(b.text(r, textWhy)),
	}
	if r.client > 0 {
		past.Client = b.clients[r.client-1]
	}
	return past
}

// holdHistory keeps the holds that have ended, within maxHistoryBytes.
type holdHistory struct {
	usage
	blocks  [partitions][]block         // oldest first
	evicted [partitions]command.Instant // the latest end among the rows that were dropped
}

func (h *holdHistory) record(partition uint8, name command.Name, past *PastHold, used uint8) {
	key := clip(name.Key, command.MaxNameBytes)
	notes := [...]string{past.Reason, clip(past.Actor, maxTextBytes), clip(past.Why, maxWhyBytes)}
	b := h.open(partition, len(key)+len(past.Holder)+len(notes[0])+len(notes[1])+len(notes[2]))
	r := row{
		token: past.Token, since: past.Since, ended: past.Ended, ttlMs: past.TTLMs,
		database: name.Database, used: used, native: !past.ID.IsZero(),
	}
	r.bounds[textName], r.bounds[textHolder] = uint16(len(b.texts)), uint16(len(b.texts)+len(key))
	b.texts = append(append(b.texts, key...), past.Holder...)
	for i, note := range notes {
		r.bounds[textReason+i] = uint16(len(b.texts))
		b.texts = append(b.texts, note...)
	}
	r.bounds[textCount] = uint16(len(b.texts))
	if past.Client != nil {
		if r.client = uint8(slices.Index(b.clients, past.Client) + 1); r.client == 0 {
			b.clients = append(b.clients, past.Client)
			r.client = uint8(len(b.clients))
			b.bytes += past.Client.heapBytes()
			h.add(partition, past.Client.heapBytes())
		}
	}
	b.rows = append(b.rows, r)
	for h.total > maxHistoryBytes {
		h.evict(h.largest())
	}
}

// open returns a block with room for one more row.
func (h *holdHistory) open(partition uint8, textBytes int) *block {
	blocks := h.blocks[partition]
	if n := len(blocks); n == 0 || len(blocks[n-1].rows) == blockRows ||
		len(blocks[n-1].texts)+textBytes > blockTextBytes {
		blocks = append(blocks, block{
			rows: make([]row, 0, blockRows), texts: make([]byte, 0, blockTextBytes), bytes: blockBytes,
		})
		h.blocks[partition] = blocks
		h.add(partition, blockBytes)
	}
	return &blocks[len(blocks)-1]
}

func (h *holdHistory) evict(partition uint8) {
	blocks := h.blocks[partition]
	for i := range blocks[0].rows {
		h.evicted[partition] = max(h.evicted[partition], blocks[0].rows[i].ended)
	}
	h.add(partition, -blocks[0].bytes)
	if blocks[0], blocks = (block{}), blocks[1:]; len(blocks)&(len(blocks)-1) == 0 {
		blocks = slices.Clone(blocks) // a partition that shrinks gives its array back
	}
	h.blocks[partition] = blocks
}

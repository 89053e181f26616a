package request

import "github.com/coordd/coordd/fsm/command"

const (
	// MaxNumbered is how many request numbers of one node may be above its low-water mark. The
	// cluster stores the replies for these.
	MaxNumbered = 4096
	// MaxPlainBytes is the largest command that fits into an ordinary log entry, beside the entry's
	// header and its own ID. An entry may hold one larger command.
	MaxPlainBytes = command.MaxEntryBytes - 512
	// BytesPerWeight is the size that costs a node about as much as one plain command.
	BytesPerWeight = 256
)

// Exceeds reports whether the encoding of op i is longer than limit. It encodes the op only if the
// profile's upper bound does not decide.
func (r *Request) Exceeds(i, limit int) bool {
	return r.Profiles[i].Bytes > limit && len(command.AppendOp(nil, r.Ops[i])) > limit
}

package locktest

import (
	"cmp"
	"io"
	"slices"
	"strconv"

	"github.com/coordd/coordd/test/jepsen-lite/history"
	"github.com/coordd/coordd/test/jepsen-lite/store"
)

// lostUpdate is a write that the final value does not include. Holds are indexes of record.holds.
type lostUpdate struct{ write, overwrittenBy int }

// applyUpdates lets each hold read a register at "begin" and write it at "end". It returns the
// updates that were lost, and the holds whose write was refused because of its token.
func (r *record) applyUpdates(checkTokens bool) (lost []lostUpdate, refused []int) {
	type step struct {
		at    int64
		hold  int
		write bool
	}
	var steps []step
	for i, h := range r.holds {
		steps = append(steps, step{h.begin, i, false})
		if h.wrote {
			steps = append(steps, step{h.end, i, true})
		}
	}
	slices.SortStableFunc(steps, func(a, b step) int { return cmp.Compare(a.at, b.at) })

	register := store.New(history.NewWriter(io.Discard))
	base := map[int]string{} // what each hold has read; a value is the index of its writer
	var writes []int
	for _, s := range steps {
		request := store.Request{Write: s.write, Base: base[s.hold], Value: strconv.Itoa(s.hold)}
		if checkTokens {
			request.Token = r.holds[s.hold].token
		}
		answer, _ := register.Apply(request) // it fails only if the history cannot be written
		switch {
		case !s.write:
			base[s.hold] = answer.Value
		case answer.Accepted:
			writes = append(writes, s.hold)
		default:
			refused = append(refused, s.hold)
		}
	}

	// The final value includes the last write, the write that it had read, and so on.
	kept := -1
	for _, write := range slices.Backward(writes) {
		if kept < 0 || base[kept] == strconv.Itoa(write) {
			kept = write
		} else {
			lost = append(lost, lostUpdate{write, kept})
		}
	}
	return lost, refused
}

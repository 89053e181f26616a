package inspection

import (
	"encoding/binary"
	"slices"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
)

// Run is the run of a scheduled job for which a hold was granted. It is zero for other holds.
type Run struct {
	Outcome  fsm.RunOutcome `json:"outcome,omitempty"`
	Tick     []byte         `json:"tick,omitempty"` // at most MaxHolderBytes of it
	PeriodMs int64          `json:"period,omitempty"`
}

func runOf(step *fsm.TraceStep) Run {
	if step.Outcome == 0 {
		return Run{}
	}
	return Run{step.Outcome, []byte(clip(step.Tick, MaxHolderBytes)), step.PeriodMs}
}

// A row has the outcome in two of its flags, and the rest of the run in front of the client's name.
// Other holds thus take no room for it.
const (
	outcomeShift = 5
	outcomeMask  = 3 << outcomeShift
)

func (f rowFlags) outcome() fsm.RunOutcome {
	return fsm.RunOutcome((f & outcomeMask) >> outcomeShift)
}

func (f rowFlags) withOutcome(outcome fsm.RunOutcome) rowFlags {
	return f&^outcomeMask | rowFlags(outcome)<<outcomeShift
}

// maxBytes is the most that appendTo adds.
func (r *Run) maxBytes() int {
	if r.Outcome == 0 {
		return 0
	}
	return binary.MaxVarintLen64 + 1 + len(r.Tick)
}

func (r *Run) appendTo(texts []byte) []byte {
	if r.Outcome == 0 {
		return texts
	}
	texts = binary.AppendVarint(texts, r.PeriodMs)
	return append(append(texts, uint8(len(r.Tick))), r.Tick...)
}

func cutRun(text []byte, outcome fsm.RunOutcome) (run Run, rest []byte) {
	if outcome == 0 {
		return Run{}, text
	}
	periodMs, n := binary.Varint(text)
	end := n + 1 + int(text[n])
	return Run{outcome, text[n+1 : end], periodMs}, text[end:]
}

// markedLate turns the past hold of a run into a success.
func (k *knowledge) markedLate(name string, token command.Token) {
	partition := classOf(name).partition()
	for _, blocks := range [...][]block{k.losses.blocks[partition], k.history.blocks[partition]} {
		for i := len(blocks) - 1; i >= 0; i-- {
			b := &blocks[i]
			at := slices.IndexFunc(b.rows, func(r row) bool {
				return r.token == token && r.flags.outcome() != 0 && string(b.text(&r, textName)) == name
			})
			if at >= 0 {
				// Queries read their copies of the block without a lock.
				b.rows = append(make([]row, 0, cap(b.rows)), b.rows...)
				b.rows[at].flags = b.rows[at].flags.withOutcome(fsm.RunSucceeded)
				return
			}
		}
	}
}

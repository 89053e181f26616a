package recovery

import (
	"io"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/internal/tokenscale"
	"github.com/coordd/coordd/raftnode/datadir"
)

// MaxTokenFloor leaves room for 2^52 more tokens below 2^53, above which programs that store
// numbers as floating point lose precision.
const MaxTokenFloor = tokenscale.MaxFloor

// Options configure how a new cluster replaces the former one.
type Options struct {
	// TokenFloor is the highest token known to have been granted, or 0 if that is unknown. Tokens
	// start above it. Unless a floor and the state's tokens both have fewer than 14 digits, they are
	// also derived from the clock, and exceed those of any cluster that wrote fewer than 100,000 log
	// entries per second on average.
	TokenFloor uint64
	// Reached is the highest log index that the former cluster is known to have had, if the state
	// lacks its last entries. Those entries may have granted tokens, so new tokens start above it.
	Reached uint64
	// Raised is the highest token to which those entries are known to have raised the tokens, or 0.
	Raised uint64
	// Quiet is how long the new cluster grants nothing after it starts. It must cover the locks that
	// former clients may still hold, including those that were granted after the state was saved.
	Quiet time.Duration
	// Now is the current time on this machine.
	Now time.Time
	// Replace declares that the former cluster must not run again: its nodes retire when they meet
	// the new one. Otherwise the new cluster stops granting when it finds the former one running.
	Replace bool
}

// Plan describes how the new cluster will start.
type Plan struct {
	// LastToken is lower than every new token.
	LastToken uint64
	// Quiet is how long the new cluster grants nothing.
	Quiet time.Duration
	// Names is the number of Redis keys that were carried over.
	Names int
}

// WriteSeed writes the initial state of the new cluster into an empty data directory. On error the
// directory is unchanged.
func WriteSeed(dir string, former *fsm.Machine, options Options) (Plan, error) {
	plan := Plan{Quiet: options.Quiet}
	var err error
	if plan.LastToken, err = lastToken(former, options); err != nil {
		return plan, err
	}
	next, err := former.SuccessorWith(fsm.Succession{
		Index: plan.LastToken, QuietMs: plan.Quiet.Milliseconds(),
		UnixMs: options.Now.UnixMilli(), Replace: options.Replace,
	})
	if err != nil {
		return plan, err
	}
	_, _, plan.Names, _ = next.Counts()
	return plan, datadir.WriteSeed(dir, func(w io.Writer) error {
		_, err := next.Snapshot().WriteTo(w)
		return err
	})
}

// IsInitialState reports whether a state is that of a new, empty cluster before its first entry.
// A cluster that starts at the clock or above a token floor has a snapshot of such a state.
func IsInitialState(state *fsm.Machine) bool {
	index, hash := state.Hash()
	initial, err := fsm.New().Successor(index, int64(state.QuietUntil())) // its time is 0
	if err != nil {
		return false
	}
	_, initialHash := initial.Hash()
	return hash == initialHash
}

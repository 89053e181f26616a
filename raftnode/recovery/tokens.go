package recovery

import (
	"fmt"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/tokenscale"
	"github.com/coordd/coordd/raftnode/store"
	"github.com/hashicorp/raft"
)

const (
	// shortTokenVersion is the first machine version that releases which always use Unix time in
	// microseconds cannot restore. An older state may already have had a successor with such tokens.
	shortTokenVersion = 8
	// elapsedTokenVersion is the first machine version that releases which use microseconds for a
	// state that is ahead of the clock cannot restore.
	elapsedTokenVersion = 14
	// firstMicrosecondToken is the first token with as many digits as Unix time in microseconds.
	firstMicrosecondToken = 1e15
	// firstClockToken is the lowest token that can have come from the clock.
	firstClockToken = tokenscale.FirstLong / 10
	// clockTolerance is how far this machine's clock may be behind the cluster's.
	clockTolerance = time.Minute
)

// lastToken returns the token above which the new cluster starts. Without a floor, the rule depends
// only on the state, so that a later restore of the same state always starts higher.
func lastToken(former *fsm.Machine, options Options) (uint64, error) {
	if options.TokenFloor > MaxTokenFloor {
		return 0, fmt.Errorf("a token floor is at most %d", uint64(MaxTokenFloor))
	}
	last := max(uint64(former.LastToken()), options.Raised)
	var dropped uint64 // bounds the tokens of dropped entries
	if options.Reached > 0 {
		dropped = last + options.Reached - former.AppliedIndex()
	}
	token, err := tokenFromClock(former, last, dropped, options.Now)
	if options.TokenFloor == 0 {
		return token, err
	}
	floor := max(options.TokenFloor, dropped) + tokenscale.Margin
	switch {
	case max(last, options.TokenFloor) < firstClockToken:
		return floor, nil // the guards may have no room for longer tokens
	case err != nil: // the state's time may be the wrong one, and a floor is the only way past it
		return max(floor, tokenscale.At(options.Now)), nil
	}
	return max(floor, token), nil
}

// tokenFromClock returns a token above those that the former cluster can have granted by now. last
// is its newest known token, and dropped bounds those of dropped entries.
func tokenFromClock(former *fsm.Machine, last, dropped uint64, now time.Time) (uint64, error) {
	then := time.UnixMilli(int64(former.Now()) + former.ClockOffset())
	if now.Before(then.Add(-clockTolerance)) {
		return 0, fmt.Errorf("this machine's clock (%s) is behind the time of the state (%s): set the "+
			"clock, which determines the first token, or give a token floor",
			now.UTC().Format(time.RFC3339), then.UTC().Format(time.RFC3339))
	}
	if former.Version() >= elapsedTokenVersion {
		return extrapolateToken(last, dropped, then, now), nil
	}
	token := uint64(now.UnixMicro())
	if former.Version() >= shortTokenVersion && max(last, dropped) < tokenscale.At(then) {
		token = tokenscale.At(now)
	}
	if dropped > 0 {
		token = max(token, dropped+tokenscale.Margin)
	}
	return token, nil
}

// extrapolateToken returns the highest token that a cluster can have reached by now, if it was at
// last at the time then, and is known to have reached dropped.
func extrapolateToken(last, dropped uint64, then, now time.Time) uint64 {
	token := max(tokenscale.At(now), last+tokenscale.Steps(now.Sub(then)))
	if last >= firstMicrosecondToken { // an older backup of this cluster restores to microseconds
		token = max(token, uint64(now.UnixMicro()))
	}
	// The result must exceed all known tokens and grow with time, also on a clock that is behind the
	// state's. Counting milliseconds does that without a margin that would outrank the next restore.
	gap := now.Sub(then.Add(-clockTolerance)).Milliseconds() + 1
	return max(token, max(last, dropped)+uint64(gap))
}

// findHighestRaise returns the highest token to which the entries from first to last raise the
// tokens, or 0. It skips entries that cannot be read, because a recovery must get past them.
func findHighestRaise(stores *store.Salvage, first, last uint64) (highest uint64) {
	for index := first; index <= last; index++ {
		stored, err := stores.Entry(index)
		if err != nil || stored.Type != raft.LogCommand {
			continue
		}
		entry, err := command.DecodeEntry(stored.Data)
		if err != nil {
			continue
		}
		for _, c := range entry.Commands {
			if raise, ok := c.Op.(command.RaiseTokens); ok {
				highest = max(highest, uint64(raise.Above))
			}
		}
	}
	return highest
}

package tokenscale

import (
	"fmt"
	"time"
)

const (
	// MaxFloor leaves room for 2^52 more tokens below 2^53, above which programs that store numbers
	// as floating point lose precision.
	MaxFloor = 1 << 52
	// Margin is the gap between an operator's floor and the first token. It must exceed the number of
	// tokens that the former cluster granted after the highest one seen in a database.
	Margin = 1_000_000
	// FirstLong is the first token with 15 digits, which Lua prints rounded.
	FirstLong = 100_000_000_000_000

	step = 10 * time.Microsecond
)

var epoch = time.Date(2020, time.January, 1, 0, 0, 0, 0, time.UTC)

// Steps returns the number of tokens that correspond to a duration, or 0 if it is negative.
func Steps(d time.Duration) uint64 { return uint64(max(d/step, 0)) }

// At returns the token of a time, or 0 for a time before 2020.
func At(t time.Time) uint64 { return Steps(t.Sub(epoch)) }

// Time is the inverse of At, in UTC. The token must not exceed 2^53.
func Time(token uint64) time.Time {
	return time.UnixMicro(epoch.UnixMicro() + int64(token)*step.Microseconds()).UTC()
}

// CheckClock returns an error if the token of now does not have 14 digits.
func CheckClock(now time.Time) error {
	if token := At(now); token < FirstLong/10 || token >= FirstLong {
		return fmt.Errorf("the clock shows %s, but gives tokens only from %s to %s",
			now.UTC().Format(time.RFC3339), Time(FirstLong/10).Format(time.DateOnly),
			Time(FirstLong).Format(time.DateOnly))
	}
	return nil
}

package recovery

import (
	"time"

	"github.com/coordd/coordd/fsm"
)

// Lua prints numbers with 14 significant digits, so scripts confuse tokens with more. The Unix time
// in microseconds has 16. Steps of 10 µs since 2020 have 14 until the year 2051, and stay above the
// tokens of a cluster that writes fewer than 100,000 log entries a second.
const (
	shortTokenStep = 10 * time.Microsecond
	// shortTokenVersion is the first machine version whose states no release can restore that always
	// begins at microseconds. An older state may have had a successor with such tokens already.
	shortTokenVersion = 8
)

var shortTokenEpoch = time.Date(2020, time.January, 1, 0, 0, 0, 0, time.UTC)

func shortToken(at time.Time) uint64 {
	return uint64(max(at.Sub(shortTokenEpoch)/shortTokenStep, 0))
}

// clockToken is the token that a successor begins after without a floor. The scale depends on the
// state alone, so that a later restore of the same state always begins higher. then is the time of
// the state.
func clockToken(former *fsm.Machine, then, now time.Time) uint64 {
	if former.Version() >= shortTokenVersion && former.AppliedIndex() < shortToken(then) {
		return shortToken(now)
	}
	return uint64(now.UnixMicro())
}

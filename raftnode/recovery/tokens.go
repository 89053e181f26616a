package recovery

import (
	"time"

	"github.com/coordd/coordd/fsm"
)

// Lua prints numbers with 14 significant digits, so scripts cannot distinguish longer tokens. Unix
// time in microseconds has 16 digits. The number of 10 µs steps since 2020 has 14 until the year
// 2051, and stays above the tokens of a cluster that writes fewer than 100,000 log entries per
// second.
const (
	shortTokenStep = 10 * time.Microsecond
	// shortTokenVersion is the first machine version that releases which always use microseconds
	// cannot restore. A state of an older version may already have had a successor with such tokens.
	shortTokenVersion = 8
)

var shortTokenEpoch = time.Date(2020, time.January, 1, 0, 0, 0, 0, time.UTC)

func shortToken(at time.Time) uint64 {
	return uint64(max(at.Sub(shortTokenEpoch)/shortTokenStep, 0))
}

// clockToken returns the token above which a successor starts if no floor is given. The scale
// depends only on the state, so that a later restore of the same state always starts higher. then
// is the time of the state, and reached is Options.Reached.
func clockToken(former *fsm.Machine, reached uint64, then, now time.Time) uint64 {
	reached = max(reached, former.AppliedIndex())
	if former.Version() >= shortTokenVersion && reached < shortToken(then) {
		return shortToken(now)
	}
	return uint64(now.UnixMicro())
}

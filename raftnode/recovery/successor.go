package recovery

import (
	"fmt"
	"io"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/raftnode/datadir"
)

const (
	// MaxTokenFloor leaves room for 2^52 more tokens before 2^53, from where on programs that take
	// numbers for floating point misread them.
	MaxTokenFloor = 1 << 52
	// tokenMargin lies between a floor that an operator gives and the first token. It must exceed
	// what the former cluster granted since the largest token that was seen in a database.
	tokenMargin = 1_000_000
	// leastQuiet must exceed the TTL of usual Redis locks, of which the state does not know those
	// that were taken later.
	leastQuiet = time.Minute
	// clockTolerance is how far this machine's clock may be behind the cluster's.
	clockTolerance = time.Minute
)

// Options says how a cluster takes over.
type Options struct {
	// TokenFloor is the largest token that is known to have been granted. 0 means that it is not
	// known: the tokens then follow from the clock, and lie above those of any cluster that wrote
	// fewer than 100,000 log entries a second on average.
	TokenFloor uint64
	// Quiet is for how long, from the start of the new cluster, nothing is granted. Negative means
	// the longest lease in the state, and at least a minute.
	Quiet time.Duration
	// Now is this machine's clock.
	Now time.Time
}

// Plan is how the new cluster will begin.
type Plan struct {
	// LastToken is the token that all new ones are above.
	LastToken uint64
	// Quiet is for how long nothing is granted.
	Quiet time.Duration
	// Names is how many Redis keys were taken over.
	Names int
}

// WriteSeed leaves in an empty data directory what its node founds a cluster with. After an error
// the directory is as it was.
func WriteSeed(dir string, former *fsm.Machine, options Options) (Plan, error) {
	plan := Plan{Quiet: options.Quiet}
	var err error
	if plan.LastToken, err = lastToken(former, options); err != nil {
		return plan, err
	}
	if plan.Quiet < 0 {
		lease := time.Duration(former.LongestLease()) * time.Millisecond
		plan.Quiet = max(leastQuiet, lease)
	}
	next, err := former.Successor(plan.LastToken, plan.Quiet.Milliseconds())
	if err != nil {
		return plan, err
	}
	_, _, plan.Names, _ = next.Counts()
	return plan, datadir.WriteSeed(dir, func(w io.Writer) error {
		_, err := next.Snapshot().WriteTo(w)
		return err
	})
}

// lastToken is the token above which the new cluster begins.
func lastToken(former *fsm.Machine, options Options) (uint64, error) {
	if options.TokenFloor > MaxTokenFloor {
		return 0, fmt.Errorf("a token floor is at most %d", uint64(MaxTokenFloor))
	}
	if options.TokenFloor > 0 {
		return options.TokenFloor + tokenMargin, nil
	}
	then := time.UnixMilli(int64(former.Now()) + former.ClockOffset())
	if options.Now.Before(then.Add(-clockTolerance)) {
		return 0, fmt.Errorf("this machine's clock says %s, and the state is of %s: set the clock, from "+
			"which the first token follows, or give a token floor",
			options.Now.UTC().Format(time.RFC3339), then.UTC().Format(time.RFC3339))
	}
	return clockToken(former, then, options.Now), nil
}

// Above is the state of a cluster that begins with nothing but tokens above a floor.
func Above(floor uint64) (*fsm.Machine, error) { return fsm.New().Successor(floor+tokenMargin, 0) }

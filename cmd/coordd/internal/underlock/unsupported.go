//go:build !unix

package underlock

import (
	"errors"
	"io"
	"time"
)

// ErrKeeperGone and ErrStruck are of other systems.
var (
	ErrKeeperGone = errors.New("the process that sent the renewals was killed")
	ErrStruck     = errors.New("the process that sends the renewals did not respond in time")
)

var errUnsupported = errors.New("running a command under a lock requires Unix process groups, " +
	"which this system lacks")

// RunFront is refused on this system.
func RunFront(Schedule, io.Writer, func(KeeperArguments) []string) (int, error) {
	return 0, errUnsupported
}

// Keeper cannot be had on this system.
type Keeper struct{}

// AttachKeeper is refused on this system.
func AttachKeeper(KeeperArguments, io.Writer) (*Keeper, error) { return nil, errUnsupported }

// Alone is always true on this system.
func (*Keeper) Alone() bool { return true }

// Keep is refused on this system.
func (*Keeper) Keep(Job, Take) (int, error) { return 0, errUnsupported }

var processStart = time.Now()

// BootClock is the time since this process was started.
func BootClock() time.Duration { return time.Since(processStart) }

package client

import (
	"time"

	"golang.org/x/sys/unix"
)

// suspendCountingClock reads CLOCK_MONOTONIC, which on macOS keeps running while the machine
// sleeps. The monotonic clock of package time does not.
func suspendCountingClock() time.Duration {
	var now unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &now); err != nil {
		return time.Since(processStart) // macOS has had the clock since 10.12
	}
	return time.Duration(now.Nano())
}

var processStart = time.Now()

//go:build !unix

package stats

import "time"

// CPUTime returns zeros: this platform does not report it.
func CPUTime() (user, system time.Duration) { return 0, 0 }

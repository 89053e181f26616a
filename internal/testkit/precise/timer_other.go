//go:build !linux

package precise

import "time"

// Timer lets one goroutine sleep. On this system it is as precise as [time.Sleep].
type Timer struct{}

// NewTimer returns a timer.
func NewTimer() (*Timer, error) { return &Timer{}, nil }

// SleepUntil returns as soon as possible after the deadline.
func (*Timer) SleepUntil(deadline time.Time) error {
	time.Sleep(time.Until(deadline))
	return nil
}

// Close releases the timer.
func (*Timer) Close() {}

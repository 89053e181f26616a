package store

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestWatchdogDoesNotCountPauseOfProcess(t *testing.T) {
	const limit = 10 * time.Second
	for _, paused := range []time.Duration{0, limit / 10, limit, 10 * limit} {
		for _, running := range []time.Duration{limit - 2*watchStep, limit + time.Millisecond} {
			synctest.Test(t, func(t *testing.T) {
				alarms := make(chan error, 1)
				w := newWatchdog(func(err error) { alarms <- err })
				w.setLimit(limit)
				w.onStall(time.Second, func() {})
				pause := sync.OnceFunc(func() { time.Sleep(paused) })
				w.endedWithin = func(ended <-chan struct{}, most time.Duration) bool {
					// A timer that expires during the pause fires at its end.
					deadline := time.Now().Add(most)
					pause()
					return endedWithin(ended, time.Until(deadline))
				}
				_ = w.guard("a write", func() error {
					time.Sleep(paused + running)
					return nil
				})
				synctest.Wait()
				if alarmed := len(alarms) > 0; alarmed != (running > limit) {
					t.Errorf("a write of %v with a pause of %v: alarm is %t", running, paused, alarmed)
				}
			})
		}
	}
}

package native

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/fsm/command"
)

// The feed serves at most maxActive subscribers at a time, but a slow one does not block the rest.
func TestFeedLimitsActiveSubscribers(t *testing.T) {
	const subscribers, maxActive = 40, 2
	for cost, want := range map[time.Duration]time.Duration{
		maxTurn / 2: subscribers / maxActive * maxTurn / 2,
		time.Second: (subscribers/maxActive-1)*maxTurn + time.Second,
	} {
		synctest.Test(t, func(t *testing.T) {
			f := &Feed{maxActive: maxActive, reading: true, floor: command.Position{Index: 1}}
			began := time.Now()
			var served sync.WaitGroup
			for range subscribers {
				s := f.subscribe(command.Position{}, &EventFilter{})
				served.Go(func() {
					defer s.unsubscribe()
					if s.await(t.Context()) {
						time.Sleep(cost)
					}
				})
			}
			served.Wait()
			if took := time.Since(began); took != want {
				t.Errorf("at %s per subscriber, serving all took %s, want %s", cost, took, want)
			}
		})
	}
}

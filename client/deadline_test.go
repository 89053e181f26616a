package client

import (
	"testing"
	"time"

	"github.com/coordd/coordd/client/internal/lifecycle"
)

// Users choose their TTLs by these figures, which docs/guarantees.md publishes.
func TestDefaultSessionDeadline(t *testing.T) {
	clock := lifecycle.Drift{RateTolerance: DefaultRateTolerance, Margin: DefaultMargin}
	known := lifecycle.Reading{CommittedMs: 1000}
	deadline := clock.Deadline(known, 1000+DefaultSessionTTL.Milliseconds())
	if got, want := deadline.Round(10*time.Millisecond), 8160*time.Millisecond; got != want {
		t.Errorf("the deadline is %v after a keepalive, want %v", got, want)
	}
	interval := lifecycle.Timing{TTL: DefaultSessionTTL}.KeepaliveInterval()
	outage := (deadline - interval).Round(100 * time.Millisecond)
	if want := 4800 * time.Millisecond; outage != want {
		t.Errorf("a session survives an outage of %v, want %v", outage, want)
	}
}

// The deadline is early whatever the rates of the two clocks are, as long as neither is off by more than ρ: the proof in the package comment, with numbers.
func TestADeadlineIsEarlyAtEveryRate(t *testing.T) {
	clock := lifecycle.Drift{RateTolerance: DefaultRateTolerance, Margin: DefaultMargin}
	for _, ttl := range []time.Duration{50 * time.Millisecond, 500 * time.Millisecond, 10 * time.Second, 24 * time.Hour} {
		believed := clock.Deadline(lifecycle.Reading{CommittedMs: 7}, 7+ttl.Milliseconds())
		for _, cluster := range []float64{0.9, 1, 1.1} { // what the cluster's clock gains in a second
			for _, here := range []float64{0.9, 1, 1.1} {
				ends := time.Duration(float64(ttl) / cluster * here) // on the clock here, if it was committed when it was sent
				if believed >= ends {
					t.Errorf("a lease of %v is believed in for %v and ends after %v (rates %g and %g)", ttl, believed, ends, cluster, here)
				}
			}
		}
	}
}

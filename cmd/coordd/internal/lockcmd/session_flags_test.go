package lockcmd

import (
	"testing"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/cmd/coordd/internal/underlock"
)

func TestRenewalIsDueBeforeAnyPermittedGraceBegins(t *testing.T) {
	for _, ttl := range []time.Duration{MinTTL, 10 * time.Second, time.Minute, MaxTTL} {
		for grace := time.Duration(0); grace <= ttl/2; grace += ttl / 20 {
			schedule := underlock.NewSchedule(underlock.Term, ttl, grace)
			sigterm := ttl*9/11 - client.DefaultMargin - schedule.Settle - grace
			if got := renewInterval(ttl, schedule); got <= 0 || got > sigterm*2/3 {
				t.Errorf("TTL %v, grace %v: renewal after %v, SIGTERM after %v", ttl, grace, got, sigterm)
			}
		}
	}
}

// The client's test with a balancer assumes these times.
func TestDefaultScheduleLeavesTimeToReconnect(t *testing.T) {
	const ttl = client.DefaultSessionTTL
	schedule := underlock.NewSchedule(underlock.Term, ttl, -1)
	if used := renewInterval(ttl, schedule) + schedule.Grace + schedule.Settle; used > ttl/2 {
		t.Errorf("the renewal interval and stopping the command take %v of %v", used, ttl)
	}
}

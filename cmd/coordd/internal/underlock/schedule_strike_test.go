package underlock

import (
	"testing"
	"time"
)

// If the keeper is stopped, the front must kill the command while the lock is still held, but not
// before the keeper would have.
func TestFrontStrikesBetweenTheKeeperAndTheDeadline(t *testing.T) {
	const deadline = time.Hour
	for _, settle := range []time.Duration{10 * time.Millisecond, time.Second, time.Minute} {
		at := Schedule{OnLost: Term, Settle: settle}.strike(deadline)
		if early := deadline - at; early <= 0 || early >= settle {
			t.Errorf("with %v to settle, the front strikes %v before the deadline", settle, early)
		}
	}
}

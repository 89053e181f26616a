package inspection

import (
	"fmt"
	"strings"
	"testing"

	"github.com/coordd/coordd/fsm/command"
)

func (c *testCluster) endReservation(name, why string) {
	c.apply("A", command.HoldAcquire{Names: []string{name}, TTLMilliseconds: 500})
	c.apply("B", command.ForceUnlock{Name: name, Actor: "ops", Reason: "stuck"})
	c.apply("B", command.ForceUnlock{Name: name, Actor: "ops", Reason: why, Now: true})
}

func (c *testCluster) endedReservations(name string) []EndedReservation {
	query := &HoldQuery{Name: []byte(name), Count: MaxOverruns}
	return MergeHolds(c.Gather(c.t.Context(), &Query{Holds: query}), query).Reservations
}

func TestEndedReservationsSurviveRestarts(t *testing.T) {
	for _, how := range []string{stopClean, stopCrash} {
		c := newTestCluster(t)
		c.endReservation("job", "first")
		c.restartAll(how)
		c.endReservation("job", "second")
		got := c.endedReservations("job")
		if len(got) != 2 || got[0].Why != "second" || got[1].Why != "first" || got[1].Actor != "ops" {
			t.Errorf("after a %s: %+v", how, got)
		}
	}
}

func TestOldestEndedReservationsAreEvicted(t *testing.T) {
	c := newTestCluster(t)
	why := strings.Repeat("x", command.MaxReasonBytes)
	count := 2 * maxReservationBytes / len(why)
	for i := range count {
		c.endReservation(fmt.Sprint(i), why)
	}
	for i, want := range map[int]int{0: 0, count / 2: 0, count * 3 / 4: 1, count - 1: 1} {
		if got := len(c.endedReservations(fmt.Sprint(i))); got != want {
			t.Errorf("lock %d of %d has %d records, want %d", i, count, got, want)
		}
	}
}

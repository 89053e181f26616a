package poolwork

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestUnansweredRevocationsAreReportedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var stderr strings.Builder
		m := &Member{
			outbox: make(chan any, 3), awaiting: map[awaited]chan struct{}{},
			overdue: overdueReporter{timeout: time.Minute, stderr: &stderr},
		}
		wantLinesAfter := func(wait time.Duration, want int) {
			t.Helper()
			time.Sleep(wait)
			synctest.Wait()
			m.overdue.mu.Lock()
			defer m.overdue.mu.Unlock()
			if got := strings.Count(stderr.String(), "\n"); got != want {
				t.Errorf("got %d lines, want %d:\n%s", got, want, &stderr)
			}
		}
		for partition := range 3 {
			go m.OnRevoked(t.Context(), partition, 7)
		}
		wantLinesAfter(59*time.Second, 0)
		m.answer(awaited{0, 7})
		wantLinesAfter(time.Second, 1)
		m.answer(awaited{1, 7})
		wantLinesAfter(time.Hour, 1)
		m.answer(awaited{2, 7})
		wantLinesAfter(0, 2)
	})
}

package lifecycle

import (
	"errors"
	"slices"
	"strconv"
	"testing"
	"time"
)

const ttl = 10 * time.Second

var errForced = errors.New("unlocked by force")

// openSession returns a session without drift that was opened at time 0 of both clocks.
func openSession() *Session[string] {
	s := NewSession[string](Drift{})
	s.SetTiming(Timing{TTL: ttl})
	s.Renew(Reading{}, ttl.Milliseconds(), 0)
	return s
}

func grant(t *testing.T, s *Session[string], h *Hold[string], delayed bool) *Hold[string] {
	t.Helper()
	if _, err := s.Grant(h, delayed); err != nil {
		t.Fatal(err)
	}
	return h
}

func TestCloseInEveryStatus(t *testing.T) {
	for status, closing := range map[Status][]CloseEvent{
		Live:     {CloseCalled, WorkStopped, WorkerEnded},
		Closed:   {CloseCalled, WorkStopped, WorkerEnded},
		TimedOut: {WorkStopped},
		Killed:   {WorkStopped, WorkerEnded, ReleasedAfterEnd},
		Adopted:  {},
		Gone:     {WorkStopped, WorkerEnded},
	} {
		for event := range ReleasedAfterEnd + 1 {
			for _, delayed := range []bool{false, true} {
				s := openSession()
				h := grant(t, s, &Hold[string]{}, delayed)
				s.End(status)
				s.Release(h)
				s.FinishRelease(h)
				keepsDelay := delayed && status.IsLost()
				want := slices.Contains(closing, event) && !keepsDelay
				if got := s.Close(event, time.Second); got != want {
					t.Errorf("status %d, event %d, delay %t: got %t, want %t", status, event, delayed, got, want)
				}
			}
		}
	}
}

func TestEventsAtTheDeadlineAreTooLate(t *testing.T) {
	for now, inTime := range map[time.Duration]bool{ttl - 1: true, ttl: false} {
		if got := openSession().Renew(Reading{Sent: now}, ttl.Milliseconds(), now); got != inTime {
			t.Errorf("at %v, Renew returned %t, want %t", now, got, inTime)
		}
		s := openSession()
		grant(t, s, &Hold[string]{}, true)
		s.WaiveLockDelay(now)
		if got := s.Close(WorkStopped, 2*ttl); got != inTime {
			t.Errorf("after a release at %v, Close returned %t, want %t", now, got, inTime)
		}
	}
}

func TestHoldsExpireInOrderUnlessReleased(t *testing.T) {
	s := openSession()
	for _, ms := range []int64{300, 0, 100, 400, 200} {
		id := strconv.FormatInt(ms, 10)
		grant(t, s, &Hold[string]{Value: id, ID: id, MaxHoldMs: ms}, false)
	}
	s.Release(s.FindHold("200"))
	s.FinishRelease(s.FindHold("200"))
	now := 300 * time.Millisecond
	if got, want := s.ExpireHolds(now), []string{"100", "300"}; !slices.Equal(got, want) {
		t.Errorf("%v expired, want %v", got, want)
	}
	if got, want := s.NextDeadline(now), 400*time.Millisecond; got != want {
		t.Errorf("the next deadline is %v, want %v", got, want)
	}
}

func TestOnlyTheNewestUnknownLossesAreKept(t *testing.T) {
	s := openSession()
	for i := range 2 * maxUnknownLosses {
		s.Lose(strconv.Itoa(i), errForced)
	}
	if kept := s.UnknownLosses(); kept != maxUnknownLosses || len(s.unknownOrder) != kept {
		t.Errorf("%d losses are kept, want %d", kept, maxUnknownLosses)
	}
	for id, want := range map[int]error{maxUnknownLosses - 1: nil, maxUnknownLosses: errForced} {
		if _, err := s.Grant(&Hold[string]{ID: strconv.Itoa(id)}, false); !errors.Is(err, want) {
			t.Errorf("grant %d: got %v, want %v", id, err, want)
		}
	}
}

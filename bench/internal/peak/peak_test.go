package peak

import (
	"context"
	"errors"
	"math"
	"testing"
	"testing/synctest"
	"time"
)

func TestResultShowsWhenServiceFailed(t *testing.T) {
	for failsAt, want := range map[time.Duration]Result{
		time.Hour:                {Useful: 200, Recovered: 1},
		14500 * time.Millisecond: {Useful: 200, Recovered: 0.5, Lost: 1},
		8 * time.Second:          {Useful: 100, Lost: 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			service, cancel := context.WithTimeout(t.Context(), failsAt)
			defer cancel()
			lock := func(context.Context, string) (func(context.Context) error, error) {
				if service.Err() != nil {
					return nil, errors.New("failed")
				}
				return func(context.Context) error { return nil }, nil
			}
			r := run{
				Load: Load{
					Normal: 50, Peak: 200, Length: 10 * time.Second, Deadline: time.Second, Attempts: 3,
				},
				sessions: []session{{lock, []<-chan struct{}{service.Done()}}},
			}
			got := r.offer(t.Context())
			if math.Abs(got.Useful-want.Useful) > 1 || math.Abs(got.Recovered-want.Recovered) > 0.01 ||
				got.Lost != want.Lost || (got.Failed > 0) != (want.Recovered < 1) {
				t.Errorf("failure at %v: got %+v, want %+v", failsAt, got, want)
			}
			time.Sleep(time.Second) // the last jobs end
		})
	}
}

package client_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/client/clienttest"
)

// Three instances start at different times. The first try of each minute fails.
func TestDocsTickerReportsOnceAMinute(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes := clienttest.Start(t) // the bubble's clock begins at midnight
		var mu sync.Mutex
		var tries []string
		work := func(context.Context) error {
			time.Sleep(5 * time.Second)
			mu.Lock()
			defer mu.Unlock()
			if tries = append(tries, time.Now().UTC().Format("15:04")); len(tries)%2 == 1 {
				return errors.New("the first try fails")
			}
			return nil
		}
		ctx, stop := context.WithCancel(context.WithValue(t.Context(), reportKey{}, work))
		var instances sync.WaitGroup
		for range 3 {
			locker := nodes.Locker()
			instances.Go(func() { reportEachMinute(ctx, locker) })
			time.Sleep(10 * time.Second)
		}
		time.Sleep(2 * time.Minute)
		stop()
		instances.Wait()
		if want := []string{"00:01", "00:01", "00:02", "00:02"}; !slices.Equal(tries, want) {
			t.Errorf("the work ran at %v, want %v", tries, want)
		}
	})
}

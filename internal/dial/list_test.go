package dial

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// After a rolling restart in Kubernetes, every remembered address is silent.
func TestRoundUsesAnswersThatArriveDuringIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		moved := time.Now().Add(time.Minute)
		resolver := &Resolver{Lookup: func(_ context.Context, host string) ([]string, error) {
			if time.Now().Before(moved) {
				return []string{"old-" + host}, nil
			}
			time.Sleep(2 * defaultWait)
			return []string{"new-" + host}, nil
		}}
		list := NewList(resolver, []string{"a:1", "b:1", "c:1"})
		time.Sleep(time.Until(moved))
		var tried []string
		for target, err := range list.Round(t.Context(), false) {
			if err != nil {
				t.Fatal(err)
			}
			tried = append(tried, target.ips...)
			time.Sleep(time.Second)
			list.Pass(target.Name)
		}
		if want := []string{"old-a", "new-b", "new-c", "new-a"}; !slices.Equal(tried, want) {
			t.Errorf("tried %v, want %v", tried, want)
		}
	})
}

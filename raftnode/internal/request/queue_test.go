package request

import (
	"slices"
	"testing"
)

func TestFairQueueOrder(t *testing.T) {
	var q FairQueue[string]
	want := func(order ...string) {
		t.Helper()
		if got := slices.Collect(q.All()); !slices.Equal(got, order) || q.Len() != len(order) {
			t.Fatalf("order %v, want %v", got, order)
		}
	}
	q.Push("heavy", 100)
	q.Push("light1", 1)
	q.Push("medium", 10)
	q.Push("light2", 1)
	want("light1", "light2", "medium", "heavy")

	q.DeleteFunc(func(name string) bool { return name != "heavy" })
	q.Credit(98)
	q.Push("light3", 1)
	want("light3", "heavy")

	q.Credit(1)
	q.Push("light4", 1)
	want("light3", "heavy", "light4")
}

//go:build integration

package stats

import (
	"slices"
	"testing"
)

func TestPercentile(t *testing.T) {
	values := []int{40, 10, 30, 20}
	for percent, want := range map[int]int{0: 10, 25: 10, 26: 20, 50: 20, 99: 40, 100: 40} {
		if got := Percentile(values, percent); got != want {
			t.Errorf("percentile %d is %d, want %d", percent, got, want)
		}
	}
	if slices.IsSorted(values) {
		t.Error("the argument was reordered")
	}
	if got := Median[int](nil); got != 0 {
		t.Errorf("the median of no values is %d", got)
	}
}

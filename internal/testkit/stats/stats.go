// Package stats summarizes measurements.
package stats

import (
	"cmp"
	"slices"
)

// Percentile returns the smallest of the values that at least percent (0 to 100) of them do not
// exceed, or the zero value if there are none. It does not change values.
func Percentile[T cmp.Ordered](values []T, percent int) (value T) {
	if len(values) == 0 {
		return value
	}
	if !slices.IsSorted(values) {
		values = slices.Sorted(slices.Values(values))
	}
	return values[max(0, (len(values)*percent+99)/100-1)]
}

// Median returns the 50th [Percentile].
func Median[T cmp.Ordered](values []T) T { return Percentile(values, 50) }

// Max returns the largest value, or the zero value if there are none.
func Max[T cmp.Ordered](values []T) T { return Percentile(values, 100) }

package script

import (
	"math"
	"strconv"
	"testing"
)

func TestFormatNumberIntegersMatchFormatFloat(t *testing.T) {
	for _, number := range []float64{0, 1, 10, 1e5, 1e13, 1e14 - 1, 1e14, 1e14 + 1, 1e17, 1.5} {
		for _, signed := range []float64{number, math.Copysign(number, -1)} {
			for _, digits := range []int{14, 17} {
				want := strconv.FormatFloat(signed, 'g', digits, 64)
				if got := formatNumber(signed, digits); got != want {
					t.Errorf("%d digits: %s, want %s", digits, got, want)
				}
			}
		}
	}
}

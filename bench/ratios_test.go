package main

import "testing"

func TestRatioHasConfidenceInterval(t *testing.T) {
	for want, values := range map[string][]float64{
		"2.00":       {2},
		"2.00 ±0 %":  {2, 2, 2},
		"1.00 ±19 %": {1.1, 1 / 1.1, 1.1, 1 / 1.1},
		"1.00 ±7 %":  {1.1, 1 / 1.1, 1.1, 1 / 1.1, 1.1, 1 / 1.1, 1.1, 1 / 1.1, 1.1, 1 / 1.1},
	} {
		if got := ratioOf(values).String(); got != want {
			t.Errorf("%v: got %s, want %s", values, got, want)
		}
	}
}

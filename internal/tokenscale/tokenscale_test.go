package tokenscale

import (
	"testing"
	"time"
)

// Guards store these numbers, so the scale must never change.
func TestScaleIsFixed(t *testing.T) {
	at := time.Date(2030, time.January, 1, 0, 0, 0, 0, time.UTC)
	if got := At(at); got != 31_561_920_000_000 || !Time(got).Equal(at) {
		t.Errorf("%v has token %d, whose time is %v", at, got, Time(got))
	}
}

func TestCheckClockAcceptsExactly14Digits(t *testing.T) {
	for at, valid := range map[time.Time]bool{
		{}: false, time.Unix(0, 0): false, Time(1e13 - 1): false, Time(1e13): true,
		Time(1e14 - 1): true, Time(1e14): false, Time(MaxFloor): false,
	} {
		if err := CheckClock(at); (err == nil) != valid {
			t.Errorf("%v: error %v", at, err)
		}
	}
}

package mover

import (
	"testing"
	"time"
)

func TestClockDifferenceExcludesRoundTrip(t *testing.T) {
	before := time.Unix(1000, 0)
	after := before.Add(300 * time.Millisecond)
	for offsetMs, refused := range map[time.Duration]bool{
		-101: true, -100: false, 150: false, 400: false, 401: true,
	} {
		err := compareClocks(before, before.Add(offsetMs*time.Millisecond), after, 100*time.Millisecond)
		if (err != nil) != refused {
			t.Errorf("coordd is %d ms ahead of the first reading: %v", offsetMs, err)
		}
	}
}

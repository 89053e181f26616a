package main

import (
	"slices"
	"testing"
	"time"
)

func TestSpontaneousExcludesKilledLeaders(t *testing.T) {
	kill := time.Unix(1_800_000_000, 0)
	before := kill.Add(-4 * time.Second)
	justSeen := kill.Add(-150 * time.Millisecond) // when the killed leader last answered
	after := kill.Add(20 * time.Second)
	got := spontaneous([]time.Time{before, justSeen, after}, []time.Time{kill})
	if want := []time.Time{before, after}; !slices.Equal(got, want) {
		t.Errorf("stepped down by themselves at %v, want %v", got, want)
	}
}

package raftnode

import (
	"testing"
	"time"

	"github.com/coordd/coordd/fsm/command"
)

func TestLosersOfOneNameAreToldInRounds(t *testing.T) {
	var r races
	hot, told := command.Name{Key: "hot"}, map[time.Duration]int{}
	for range 1000 {
		told[r.lost(hot, 0)]++
	}
	if len(told) != 21 || told[0] != 12 || told[raceRound] != 12 || told[racePatience] != 760 {
		t.Errorf("losers by their wait: %v", told)
	}
	if wait := r.lost(command.Name{Key: "other"}, 0); wait != 0 {
		t.Errorf("the first loser on another name waits %s", wait)
	}
	if wait := r.lost(hot, time.Second); wait != 0 || len(r.names) != 1 {
		t.Errorf("after the race one waits %s, and %d names are kept", wait, len(r.names))
	}
}

package raftnode

import (
	"testing"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
)

func TestOnlyWhoMustQueueWaitsForTheNextRelease(t *testing.T) {
	const ms = time.Millisecond
	acquire := func(name string, wait int64) command.Op {
		return command.Numbered{Op: command.HoldAcquire{Names: []string{name}, WaitMilliseconds: wait}}
	}
	queues := acquire("job", 1000)
	for _, c := range []struct {
		what            string
		mode            command.Mode
		beside          command.Op
		took, now, want time.Duration
	}{
		{"all queue", command.Exclusive, queues, ms, 0, 3 * ms},
		{"after a slow entry", command.Exclusive, queues, time.Second, 0, crowdMost},
		{"the holder takes its time", command.Exclusive, queues, ms, 3 * ms, 0},
		{"readers may join", command.Shared, queues, ms, 0, 0},
		{"a release", command.Exclusive, command.Numbered{Op: command.HoldRelease{}}, ms, 0, 0},
		{"a try", command.Exclusive, acquire("job", 0), ms, 0, 0},
		{"another lock", command.Exclusive, acquire("other", 1000), ms, 0, 0},
		{"a Redis command", command.Exclusive, setAbsent("job"), ms, 0, 0},
	} {
		var h handOver
		granted := fsm.Event{Type: fsm.EventWaiterGranted, Name: keyed("job"), Mode: c.mode.String()}
		h.landed(handedOver([]fsm.Event{granted}), 0, c.took)
		waiting := []*parcel{laneParcel(1, queues), laneParcel(2, c.beside)}
		if got := h.patience(c.now, waiting); got != c.want {
			t.Errorf("%s: waits for %v, want %v", c.what, got, c.want)
		}
		h.landed("job", c.now, c.took)
		if rests := h.patience(c.now, waiting[:1]) == 0; rests != (c.now > 0) {
			t.Errorf("%s: that the next hand-over waits for nothing is %v", c.what, rests)
		}
	}
}

func TestOneLateReleaseDoesNotEndSharedHandOvers(t *testing.T) {
	acquire := command.HoldAcquire{Names: []string{"job"}, WaitMilliseconds: 1000}
	waiting := []*parcel{laneParcel(1, command.Numbered{Op: acquire})}
	var h handOver
	for range handOverHabit {
		h.landed("job", 0, time.Millisecond)
	}
	for late, goesOn := range []bool{true, false} {
		h.patience(time.Second, waiting)
		h.landed("", 0, time.Millisecond) // the acquire, alone
		h.landed("job", 0, time.Millisecond)
		if waits := h.patience(0, waiting) > 0; waits != goesOn {
			t.Errorf("after %d late releases, waiting is %t", late+1, waits)
		}
	}
}

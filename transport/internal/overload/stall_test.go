package overload

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/transport"
)

func TestQueueAfterAStallGetsTimeToDrain(t *testing.T) {
	for name, test := range map[string]struct {
		idle, stall time.Duration
		inPeak      bool
		wantDelay   time.Duration
	}{
		"idle node":       {idle: time.Hour},
		"slow commit":     {stall: minStall - 1},
		"short stall":     {stall: minStall, wantDelay: drainFactor * minStall},
		"outage":          {stall: time.Hour, wantDelay: maxDrainTime},
		"stall in a peak": {stall: backlogMemory, inPeak: true},
		"after a peak":    {stall: peakMemory, inPeak: true, wantDelay: maxDrainTime},
	} {
		synctest.Test(t, func(t *testing.T) {
			load := transport.Load{Backlogged: true}
			d := Detector{Load: func() transport.Load { load.Applied++; return load }}
			client := &Client{}
			time.Sleep(test.idle)
			d.Begin(client, plain(minQueue))
			d.Begin(client, plain(1))
			if test.inPeak && !d.Overloaded() {
				t.Fatalf("%s: the peak has not begun", name)
			}
			time.Sleep(test.stall)
			d.End(client, plain(1))
			began := time.Now()
			for !d.Overloaded() && time.Since(began) < time.Minute {
				time.Sleep(interval)
			}
			if got := time.Since(began); got != test.wantDelay {
				t.Errorf("%s: overloaded after %v, want %v", name, got, test.wantDelay)
			}
		})
	}
}

func TestRepeatedStallsDoNotHideALargePeak(t *testing.T) {
	for acquires, want := range map[int64]bool{maxDrainingQueue / 2: false, maxDrainingQueue: true} {
		synctest.Test(t, func(t *testing.T) {
			var load transport.Load
			d := Detector{Load: func() transport.Load { load.Applied++; return load }}
			client, got := &Client{}, false
			d.Begin(client, plain(acquires))
			for range backlogSamples {
				d.Begin(client, plain(1))
				time.Sleep(minStall)
				d.End(client, plain(1))
				got = d.Overloaded()
			}
			if got != want {
				t.Errorf("%d standing acquires: got %t, want %t", acquires, got, want)
			}
		})
	}
}

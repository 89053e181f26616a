package overload

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/transport"
)

func TestOverloaded(t *testing.T) {
	for name, test := range map[string]struct {
		short, backlogged             bool
		rate, acquires, others, names int64
		want                          bool
	}{
		"slow disks":               {rate: 100, acquires: maxWork},
		"no leader":                {acquires: 10 * maxWork},
		"standing queue":           {rate: 20_000, acquires: maxWork + 1, want: true},
		"many names":               {rate: 200, acquires: 50, names: 100, want: true},
		"backlogged leader":        {backlogged: true, rate: 200, acquires: 50, want: true},
		"backlog of other clients": {backlogged: true, rate: 200, acquires: 50, others: 51},
		"few acquires":             {short: true, rate: 20, acquires: minQueue - 1},
		"tiny node":                {short: true, rate: 20, acquires: minQueue, want: true},
		"little work":              {short: true, rate: 20_000, acquires: 999},
		"enough work":              {short: true, rate: 20_000, acquires: 1000, want: true},
		"mostly other clients":     {short: true, rate: 200, acquires: 499, others: 500},
		"as many as the others":    {short: true, rate: 200, acquires: 500, others: 500, want: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			load := transport.Load{ShortOfCPU: test.short, Backlogged: test.backlogged}
			client := &Client{}
			d := Detector{Load: func() transport.Load { return load }}
			batch := Batch{Acquires: test.acquires, Work: test.acquires * max(1, test.names)}
			d.Begin(client, batch)
			d.AddOthers(test.others)
			for range 2 * backlogSamples {
				time.Sleep(interval)
				load.Applied += uint64(test.rate * int64(interval) / int64(time.Second))
				d.Overloaded()
			}
			time.Sleep(interval)
			load.Applied += uint64(test.rate * int64(interval) / int64(time.Second))
			d.End(client, batch) // all commands of a commit end together
			d.AddOthers(-test.others)
			got := d.Overloaded()
			if got != test.want {
				t.Errorf("%s: got %t, want %t", name, got, test.want)
			}
			if time.Sleep(interval); d.Overloaded() {
				t.Errorf("%s: the node is overloaded without load", name)
			}
		})
	}
}

func plain(n int64) Batch { return Batch{Acquires: n, Names: n, Work: n} }

func TestBacklogIsAQueueThatLasts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var load transport.Load
		d, client := Detector{Load: func() transport.Load { return load }}, &Client{}
		want := func(after time.Duration, overloaded bool) {
			t.Helper()
			time.Sleep(after)
			if load.Applied++; d.Overloaded() != overloaded {
				t.Errorf("overloaded is %t, want %t", !overloaded, overloaded)
			}
		}
		d.Begin(client, plain(minQueue))
		for range 2 * backlogSamples { // bursts that drain
			d.Begin(client, plain(10*maxWork))
			want(interval, false)
			d.End(client, plain(10*maxWork))
		}
		d.Begin(client, plain(maxWork))
		for i := 1; i <= backlogSamples; i++ {
			want(interval, i == backlogSamples)
		}
		d.End(client, plain(maxWork))
		want(backlogMemory-interval, true)
		want(interval, false)
	})
}

func TestBacklogOfAConnection(t *testing.T) {
	const large = fullReadBytes
	for name, test := range map[string]struct {
		reads       []int
		pause, wait time.Duration // before and in each read
		want        bool
	}{
		"large reads":   {[]int{large, large, large}, backlogTime / 2, 0, true},
		"too short":     {[]int{large, large, large}, backlogTime/2 - 1, 0, false},
		"one stall":     {[]int{large, large}, time.Second, 0, false},
		"catches up":    {[]int{large, large, large - 1, large, large}, time.Second, 0, false},
		"spaced bursts": {[]int{large, large, large}, time.Second, maxReadWait, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			var d Detector
			var c Client
			for _, bytes := range test.reads {
				time.Sleep(test.pause + test.wait)
				cancelAcquires(&c, minQueue)
				d.ObserveRead(&c, bytes, time.Now().Add(-test.wait), time.Now())
			}
			if c.Backlogged() != test.want {
				t.Errorf("%s: got %t, want %t", name, c.Backlogged(), test.want)
			}
			if time.Sleep(backlogMemory); c.Backlogged() {
				t.Errorf("%s: the backlog has not ended", name)
			}
		})
	}
}

func cancelAcquires(c *Client, count int) {
	for range count {
		c.ObserveCancel()
	}
}

func TestBacklogOfAConnectionBeginsWhenCallersGiveUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var d Detector
		var c Client
		for _, step := range []struct {
			name    string
			pause   time.Duration
			cancels int
			want    bool
		}{
			{"few cancels", 0, minQueue - 1, false},
			{"those of an earlier queue", 0, 1, false},
			{"enough cancels", 0, minQueue, true},
			{"the same peak", backlogMemory, 0, true},
			{"a later queue", peakMemory, 0, false},
		} {
			time.Sleep(step.pause)
			d.ObserveRead(&c, 1, time.Now(), time.Now())
			for i := range backlogSamples {
				time.Sleep(backlogTime)
				if d.ObserveRead(&c, fullReadBytes, time.Now(), time.Now()); i == 0 {
					cancelAcquires(&c, step.cancels)
				}
			}
			if c.Backlogged() != step.want {
				t.Errorf("%s: got %t, want %t", step.name, !step.want, step.want)
			}
		}
	})
}

func TestBacklogOfAConnectionFollowsItsRecentRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Client{backlogged: time.Now()}
		for _, phase := range []struct{ lockPercent, bytes int }{
			{0, 100 * recentBytes}, {100, 2 * recentBytes}, {45, 8 * recentBytes}, {55, 8 * recentBytes},
		} {
			for range phase.bytes / 100 {
				c.ObserveRequest(phase.lockPercent, true)
				c.ObserveRequest(100-phase.lockPercent, false)
			}
			if want := phase.lockPercent > 50; c.Backlogged() != want {
				t.Errorf("%d%% lock requests: got %t, want %t", phase.lockPercent, !want, want)
			}
		}
	})
}

func TestLightClientIsNotSignaled(t *testing.T) {
	var d Detector
	var batch, service Client
	if !d.Begin(&batch, plain(700)) {
		t.Error("the only client is light")
	}
	if d.Begin(&service, plain(99)) || !d.Begin(&service, plain(1)) {
		t.Error("a client is not heavy from a quarter of the average on")
	}
	d.End(&batch, plain(700))
	d.End(&service, plain(100))
	if !d.Begin(&service, plain(1)) || d.clients.Load() != 1 {
		t.Errorf("%d clients are counted, want 1", d.clients.Load())
	}
}

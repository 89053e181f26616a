//go:build integration && linux

package conformance

import (
	"slices"
	"testing"
	"time"

	"github.com/coordd/coordd/internal/testkit"
	"github.com/coordd/coordd/internal/testkit/respproxy"
)

func TestWorkerTakesOverFromItsLostSession(t *testing.T) {
	eachAsPoolUser(t, func(r *run) {
		p, tap := r.tappedPool(1)
		defer p.call("close")
		m := p.run(fields{"ttl_ms": 10 * time.Minute, "stop_ms": 500 * time.Millisecond})
		first := m.started()
		// The worker takes its session for ended, but the cluster keeps it, with the ID.
		former := tap.seen(poolSync)[0].option("SESSION")
		ended := refuse("NOSESSION test", poolSync, renew, closing)
		tap.set(func(c call, request *respproxy.Message) func(*respproxy.Message) {
			if slices.Contains(c.words, former) {
				return ended(c, request)
			}
			return nil
		})
		stopped := m.stops(first, true)
		if second := m.started(); second.number("token") <= first.number("token") {
			r.Errorf("token %s follows token %s", second.Get("token"), first.Get("token"))
		}
		for _, c := range tap.seen(poolJoin) {
			want := former
			if c.option("SESSION") == former {
				want = ""
			} else if c.at.Before(stopped.at()) {
				r.Error("the worker has joined again before its work had ended")
			}
			if got := c.option("TAKEOVER"); got != want {
				r.Errorf("a join takes over from the session %q, want %q", got, want)
			}
		}
		p.leave().gives(true) // without its tap, the worker would try until the end of its long TTL
	})
}

func TestPausesAfterRefusedJoinsGrow(t *testing.T) {
	eachAsPoolUser(t, func(r *run) {
		p, tap := r.tappedPool(1)
		defer p.call("close")
		former := r.rivalWorker(workerID, rivalAddress)
		m := p.run()
		// Each pause is a random half to whole of 50 ms, which doubles up to a second.
		var pauses []time.Duration
		testkit.Eventually(r, timeout, "the pauses grow beyond 600 ms", func() bool {
			// A join that is repeated on a new connection keeps its number.
			joins := slices.CompactFunc(tap.seen(poolJoin), func(a, b call) bool {
				return a.option("REQUEST") == b.option("REQUEST")
			})
			pauses = nil
			for i := 1; i < len(joins); i++ {
				pauses = append(pauses, joins[i].at.Sub(joins[i-1].at))
			}
			return len(pauses) > 6 && slices.Max(pauses[5:]) > 600*time.Millisecond
		})
		for i, pause := range pauses {
			if least := min(25*time.Millisecond<<i, 500*time.Millisecond); pause < least*9/10 {
				r.Errorf("pause %d took %v, want at least %v", i+1, pause, least)
			}
		}
		former.release()
		m.started()
	})
}

func TestWorkThatOutlastsItsLossFailsRun(t *testing.T) {
	eachAsPoolUser(t, func(r *run) {
		const limit = 30 * time.Second
		p, tap := r.tappedPool(1)
		defer p.call("close")
		m := p.run()
		started, h := m.started(), p.serve(0).entered()
		start := time.Now()
		tap.killWorker()
		m.stops(started, true)
		tap.expectQuiet(limit/2, poolJoin)
		if d := m.ends(baseError).at().Sub(start); d < limit-100*time.Millisecond {
			r.Errorf("run has failed %v after the loss", d)
		}
		// The worker has not ended, and no further one may begin beside its work.
		r.promptly("leave", time.Now(), p.leave().gives(false))
		p.run().ends(badArgument)
		h.leave(lost)
		r.eventually("the worker ends", func() bool {
			return p.leave().await("pool_left").number("has_left") == 1
		})
		p.run().started()
	})
}

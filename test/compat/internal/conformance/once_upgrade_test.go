//go:build integration && linux

package conformance

import (
	"strings"
	"testing"
	"time"
)

// markAsRelease14 marks a tick as the clients of 0.14 do.
func (r *run) markAsRelease14(job, tick string) {
	r.Helper()
	v := r.rival()
	r.must(r.do("LOCK.ACQUIRE", mark(job, tick), "SESSION", v.id, v.secret, "OWNER", "o",
		"ATLEAST", "3600000").Err())
	v.release()
}

func (r *run) sharesMarksWithRelease14() {
	l := r.locker()
	l.once(r.name, "1").entered().finish()
	if state := text(r.info(mark(r.name, "1")), "state"); state != "reserved" {
		r.Errorf("a client of 0.14 finds the mark %s", state)
	}
	r.markAsRelease14(r.name, "2")
	l.once(r.name, "2").skips(alreadyDone)

	old := r.rival().take(r.name)
	done, next := l.once(r.name, "3", briefly), l.once(r.name, "4", briefly)
	r.awaitQueued(r.name, 2)
	r.markAsRelease14(r.name, "3")
	old.release()
	next.entered().finish()
	done.skips(alreadyDone)
	r.awaitFree(r.name)
}

func TestOnceSharesMarksWithRelease14(t *testing.T) {
	each(t, (*run).sharesMarksWithRelease14)
}

func TestOnceBeforeTheFinalization(t *testing.T) {
	each(t, func(r *run) {
		r.needsJobsAndPools()
		r.cluster = r.newCluster(1, nil)
		r.cluster.Nodes[0].Further = []string{"--machine-version", "15"}
		r.must(r.cluster.Start(r.Context()))
		r.sharesMarksWithRelease14()

		l, job := r.locker(), r.numbered(1)
		failing := l.once(job, "1").entered()
		second := l.once(job, "1", briefly)
		r.awaitQueued(job, 1)
		third := l.once(job, "1", briefly)
		r.awaitQueued(job, 2)
		failing.leave(workFailed, fields{"fail": 1})
		second.entered().finish()
		third.skips(alreadyDone)
		r.awaitFree(job)

		for _, h := range []*hold{
			l.oncePer(job, time.Hour), l.once(job, "2", fields{"keep_ms": day + time.Hour}),
		} {
			if e := h.fails(misconfigured); !strings.Contains(e.Get("message"), "finaliz") {
				r.Errorf("the error does not name the finalization: %v", e)
			}
		}
	})
}

func TestOnceOnNodesOfRelease14(t *testing.T) {
	each(t, func(r *run) {
		l, tap := r.tapped()
		if r.hasJobsAndPools() {
			tap.set(refuse(`ERR LOCK.ACQUIRE does not know "TICK" here; see HELP LOCK.ACQUIRE`, acquire))
		}
		e := l.start(r.name, fields{"tick": 1}).fails(misconfigured)
		if !strings.Contains(e.Get("message"), "upgrade the nodes first") {
			r.Errorf("the error does not say what to do: %v", e)
		}
	})
}

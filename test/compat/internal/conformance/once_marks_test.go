//go:build integration && linux

package conformance

import (
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coordd/coordd/internal/testkit/respproxy"
)

// refuseMarks answers the first requests for a mark as a node does that cannot serve.
func (t *tap) refuseMarks(count int64) {
	var seen atomic.Int64
	t.set(func(c call, request *respproxy.Message) func(*respproxy.Message) {
		if c.command == jobDone && seen.Add(1) <= count {
			return refuse("LOADING test")(c, request)
		}
		return nil
	})
}

func TestOnceCostsThreeWrites(t *testing.T) {
	each(t, func(r *run) {
		l, tap := r.tapped()
		l.once(r.name, "1", fields{"ttl_ms": time.Hour}).entered().finish()
		tap.awaitClosed()
		time.Sleep(300 * time.Millisecond)
		var sent []string
		for _, c := range tap.seen(open, acquire, await, lockInfo, jobDone, closing) {
			sent = append(sent, c.command)
			if c.option("KEEP") != "" {
				r.Errorf("%s has a KEEP that the user did not give", c.command)
			}
		}
		// A busy machine can cause repetitions.
		if want := []string{open, acquire, jobDone}; !slices.Equal(slices.Compact(sent), want) {
			r.Errorf("the package sent %v, want %v", sent, want)
		}
	})
}

func TestOnceSendsTheAgeOfEachRequest(t *testing.T) {
	each(t, func(r *run) {
		l, tap := r.tapped()
		other := r.rival().take(r.name)
		start := time.Now()
		h := l.oncePer(r.name, time.Hour, briefly)
		r.awaitQueued(r.name, 1)
		time.Sleep(time.Second)
		before := len(tap.seen(acquire))
		tap.Disconnect()
		r.eventually("the acquire is repeated", func() bool { return len(tap.seen(acquire)) > before })
		repeated := tap.seen(acquire)[before]
		age, err := strconv.ParseInt(repeated.option("AGE"), 10, 64)
		r.must(err)
		// The clocks of Node.js and Java have steps of up to 20 ms.
		if most := repeated.at.Sub(start).Milliseconds() + 25; age < 950 || age > most {
			r.Errorf("the repeated acquire has the age %d ms, want 1000 to %d", age, most)
		}
		other.release()
		h.entered().finish()
	})
}

// The record that would skip such a call may be gone. A call that is in the queue needs none.
func TestOnceRefusesAnOldCall(t *testing.T) {
	each(t, func(r *run) {
		l, tap := r.tapped()
		tap.set(refuse("LOADING test", open))
		old := l.oncePer(r.name, time.Second, briefly, fields{"keep_ms": minTime})
		tap.awaitMore(open, 1)
		time.Sleep(time.Second + 100*time.Millisecond)
		tap.set(nil)
		old.fails(misconfigured)
		l.oncePer(r.name, time.Hour, briefly).entered().finish()
	})
}

func TestOnceKeepsItsLockUntilTheMark(t *testing.T) {
	each(t, func(r *run) {
		l, tap := r.tapped()
		h := l.once(r.name, "1", fields{"ttl_ms": 2 * safeTTL}).entered()
		late := r.locker().once(r.name, "1", fields{"wait_ms": timeout})
		r.awaitQueued(r.name, 1)
		tap.refuseMarks(1 << 30)
		h.send("leave")
		tap.awaitMore(jobDone, 1)
		tap.awaitMore(renew, 1)
		late.waiting()
		tap.set(nil)
		h.hasRun()
		late.skips(alreadyDone)
		r.awaitFree(r.name)
		tap.awaitClosed()
	})
}

func TestOnceRepeatsLostReplies(t *testing.T) {
	each(t, func(r *run) {
		l, tap := r.tapped()
		tap.set(tap.loseFirstReplies)
		l.oncePer(r.name, time.Hour, briefly).entered().finish()
		l.oncePer(r.name, time.Hour, briefly).skips(alreadyDone)
		r.awaitFree(r.name)
	})
}

// An error would make the caller repeat finished work.
func TestOnceReportsFinishedWorkWithoutItsMark(t *testing.T) {
	each(t, func(r *run) {
		l, tap := r.tapped()
		h := l.once(r.name, "1", fields{"ttl_ms": shortTTL}).entered()
		tap.refuseMarks(1 << 30)
		h.finish()
		r.awaitFree(r.name)
		r.locker().once(r.name, "1").entered().finish()
	})
}

func TestOnceMarksAfterAClose(t *testing.T) {
	each(t, func(r *run) {
		l, tap := r.tapped()
		h := l.once(r.name, "1").entered()
		l.close()
		tap.refuseMarks(1)
		h.finish()
		r.locker().once(r.name, "1").skips(alreadyDone)
		tap.awaitClosed()
	})
}

func TestOnceMarksAfterItsCallerIsCancelled(t *testing.T) {
	allInterfacesAtOnce(t, func(r *run) {
		const cancelAfter = 3 * time.Second
		r.ownWorker()
		l, tap := r.tapped()
		l.cycle(r.numbered(1))
		start := time.Now()
		h := l.once(r.name, "1", fields{"cancel_after_us": cancelAfter.Microseconds()}).entered()
		tap.refuseMarks(1 << 30)
		h.send("leave")
		tap.awaitMore(jobDone, 1)
		time.Sleep(time.Until(start.Add(cancelAfter + 500*time.Millisecond)))
		tap.set(nil)
		h.await("left")
		r.locker().once(r.name, "1", briefly).skips(alreadyDone)
	})
}

// The run itself uses up the quota, which must not refuse its mark.
func TestOnceMarksAtAFullQuota(t *testing.T) {
	each(t, func(r *run) {
		for _, quota := range []string{"locks", "sessions"} {
			r.subcase(quota, func(r *run) {
				l, other := r.lockerWithQuota(quota+"=1"), r.locker()
				for _, tick := range []string{"1", "2"} {
					time.Sleep(spareTime * 6 / 5) // a spare session would count too
					h := l.once(r.name, tick).entered()
					l.once(r.numbered(1), tick).fails(unavailable)
					h.finish()
					other.once(r.name, tick).skips(alreadyDone)
				}
			})
		}
	})
}

func TestOnceWithoutRoomDoesNotStart(t *testing.T) {
	each(t, func(r *run) {
		const advice = "shorten keep"
		l, tap := r.tapped()
		tap.set(refuse("OOM "+advice, acquire))
		if e := l.once(r.name, "1").fails(unavailable); !strings.Contains(e.Get("message"), advice) {
			r.Errorf("the error lacks the node's advice: %v", e)
		}
		tap.awaitClosed()
	})
}

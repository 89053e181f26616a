//go:build integration && linux

package conformance

import (
	"slices"
	"testing"
	"time"
)

// spareTime is how long a Locker counts as busy after a block, and how long it keeps a spare.
const spareTime = time.Second

// unused returns the sessions that were opened through the tap, but have had no acquire.
func (t *tap) unused() []string {
	acquires := t.seen(acquire)
	return slices.DeleteFunc(t.sessions(), func(id string) bool {
		return slices.ContainsFunc(acquires, func(c call) bool { return c.option("SESSION") == id })
	})
}

// makeSpare takes locks until the Locker has opened a session ahead, and returns its ID. A busy
// machine may need several attempts.
func (t *tap) makeSpare(l locker) (id string) {
	t.r.Helper()
	t.r.eventually("the Locker opens a spare session", func() bool {
		l.cycle(t.r.name)
		l.cycle(t.r.name)
		time.Sleep(spareTime / 5)
		sessions := t.sessions()
		id = sessions[len(sessions)-1]
		return slices.Contains(t.unused(), id)
	})
	return id
}

func (r *run) awaitNoSession(id string) {
	r.Helper()
	r.eventually("the session is closed", func() bool {
		return isError(r.do("SESSION.INFO", id), "NOSESSION")
	})
}

func TestBusyLockerOpensTheNextSessionAhead(t *testing.T) {
	each(t, func(r *run) {
		l, tap := r.tapped()
		r.eventually("a hold uses the spare session", func() bool {
			spare, h := tap.makeSpare(l), l.lock(r.name)
			defer h.leave(ok)
			return text(r.holder(r.name), "session") == spare
		})
		used := map[string]bool{}
		for _, c := range tap.seen(acquire) {
			used[c.option("SESSION")] = true
		}
		for id := range used {
			r.awaitNoSession(id) // so no session serves two holds
		}
	})
}

func TestUnusedSpareIsClosed(t *testing.T) {
	each(t, func(r *run) {
		l, tap := r.tapped()
		spare := tap.makeSpare(l)
		start := time.Now()
		r.awaitNoSession(spare)
		r.took("the close", start, 0, spareTime)
		tap.expectQuiet(2 * spareTime)
	})
}

func TestRareLocksOpenNoSpare(t *testing.T) {
	eachAsFullUser(t, func(r *run) {
		l, tap := r.tapped()
		for _, use := range []func(){
			func() { l.cycle(r.name) },
			func() { l.once(r.name, "1").entered().finish() },
			func() {
				outer := l.lock(r.name)
				l.cycle(r.numbered(1))
				outer.leave(ok)
			},
		} {
			use()
			time.Sleep(spareTime * 6 / 5)
		}
		if unused := tap.unused(); len(unused) > 0 {
			r.Errorf("%d sessions were opened for nothing", len(unused))
		}
	})
}

func TestSpareServesOnlyItsOwnTTL(t *testing.T) {
	each(t, func(r *run) {
		l, tap := r.tapped()
		tap.makeSpare(l)
		h := l.lock(r.name, fields{"ttl_ms": time.Hour})
		if left := number(r.holder(r.name), "remaining_ms"); left < time.Minute.Milliseconds() {
			r.Errorf("a lock with a TTL of an hour has %d ms left", left)
		}
		h.leave(ok)
	})
}

func TestEndedOrRefusedSpareFailsNoCall(t *testing.T) {
	each(t, func(r *run) {
		l, tap := r.tapped()
		spare := tap.makeSpare(l)
		if reply := r.do("SESSION.KILL", spare, "REASON", "test", "NOW"); !isError(reply, "NOSESSION") {
			r.must(reply.Err())
		}
		l.cycle(r.name)

		var h *hold
		r.eventually("the open of a spare is refused", func() bool {
			tap.makeSpare(l)
			h = l.lock(r.name)
			before := len(tap.seen(open))
			tap.set(refuse("QUOTA test", open))
			defer tap.set(nil)
			h.leave(ok)
			time.Sleep(spareTime / 5)
			return len(tap.seen(open)) > before
		})
		l.cycle(r.name)
	})
}

func TestSpareEndsWithItsLockerOrProcess(t *testing.T) {
	allInterfacesAtOnce(t, func(r *run) {
		w := r.ownWorker()
		l, tap := r.tapped()
		spare := tap.makeSpare(l)
		l.close()
		r.awaitNoSession(spare)

		l, tap = r.tapped()
		spare = tap.makeSpare(l)
		r.must(w.input.Close())
		r.awaitExit()
		r.awaitNoSession(spare)
	})
}

//go:build integration && linux

package conformance

import (
	"slices"
	"strings"
	"time"
)

// The results of once.
const (
	ran              = "ran"
	alreadyDone      = "already-done"
	runningElsewhere = "running-elsewhere"
)

// several returns the option that replaces a hold's name with a list.
func several(names ...string) fields { return fields{"name": nil, "names": names} }

// hasNames expects these names, in this order.
func (h *hold) hasNames(want ...string) {
	h.r.Helper()
	if !slices.Equal(h.names, want) {
		h.r.Errorf("the hold has the names %.20q, want %.20q", h.names, want)
	}
}

func (h *hold) done() {
	h.r.Helper()
	h.send("done")
	h.await("did")
}

// waitLost waits for the loss for at most this time, and reports whether it has happened.
func (h *hold) waitLost(limit time.Duration) bool {
	h.r.Helper()
	h.send("wait_lost", fields{"timeout_ms": limit})
	return h.await("waited").number("lost") == 1
}

// woken expects that an earlier wait_lost ends with a loss.
func (h *hold) woken() {
	h.r.Helper()
	if h.await("waited").number("lost") != 1 {
		h.r.Fatal("the wait for a loss has ended without one")
	}
}

// mark returns the name of the mark of a finished tick.
func mark(job, tick string) string { return job + "#once:" + tick }

// once begins a call of once. Its wait is zero unless the options have another.
func (l locker) once(job, tick string, options ...fields) *hold {
	l.r.Helper()
	return l.start(job, append([]fields{noWait, {"tick": tick}}, options...)...)
}

// oncePer is like once, with a period instead of a tick.
func (l locker) oncePer(job string, period time.Duration, options ...fields) *hold {
	l.r.Helper()
	return l.start(job, append([]fields{noWait, {"period_ms": period}}, options...)...)
}

// finish ends the work of once without an error.
func (h *hold) finish() {
	h.r.Helper()
	h.send("leave")
	h.hasRun()
}

// hasRun expects once to report that it has run its work.
func (h *hold) hasRun() {
	h.r.Helper()
	if got := h.expect("once", h.await("left"), ok).Get("outcome"); got != ran {
		h.r.Fatalf("once gave %q after its work, want %s", got, ran)
	}
}

// skips expects once to return this result without running its work.
func (h *hold) skips(want string) {
	h.r.Helper()
	e, entered := h.awaitEither("entered", "left")
	if entered {
		h.r.Fatalf("the work of once has run, want %s", want)
	}
	if got := h.expect("once", e, ok).Get("outcome"); got != want {
		h.r.Fatalf("once gave %q, want %s", got, want)
	}
}

// call sends a command that concerns the Locker. Its answer comes from the returned object.
func (l locker) call(op string, options ...fields) object {
	l.r.Helper()
	o := object{l.r, l.worker, newID()}
	o.send(op, append(options, fields{"locker": l.id})...)
	return o
}

func (l locker) holder(name string) event {
	l.r.Helper()
	return l.call("holder", fields{"name": name}).await("holder")
}

// heldBy expects holder to find this hold, with its meta.
func (l locker) heldBy(name string, h *hold, meta string) {
	l.r.Helper()
	e := l.expect("holder", l.holder(name), ok)
	if e.number("found") != 1 || e.number("token") != h.token || e.Get("meta") != meta {
		l.r.Fatalf("the holder is %v, want the token %d and the meta %q", e.Values, h.token, meta)
	}
}

func (l locker) hasNoHolder(name string) {
	l.r.Helper()
	if e := l.expect("holder", l.holder(name), ok); e.number("found") != 0 {
		l.r.Fatalf("%s has the holder %v, want none", name, e.Values)
	}
}

func (l locker) close() {
	l.r.Helper()
	l.call("close").await("closed")
}

// reports expects the next event of the hook. problem is the kind of its error, or empty.
func (l locker) reports(kind, problem string, names ...string) event {
	l.r.Helper()
	e := l.await("hook")
	if e.kind() != kind || e.Get("error") != problem || !slices.Equal(e.names(), names) {
		l.r.Fatalf("the hook got %s of %q with the error %q, want %s of %q with %q",
			e.kind(), e.names(), e.Get("error"), kind, names, problem)
	}
	return e
}

// padded returns the text, lengthened to this many bytes. Most characters have two bytes, so that a
// count of characters gives another result.
func padded(text string, size int) string {
	missing := size - len(text)
	return text + strings.Repeat("ü", missing/2) + strings.Repeat("x", missing%2)
}

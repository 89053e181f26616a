//go:build integration && linux

package conformance

import (
	"strings"
	"testing"
	"time"
)

const (
	maxNames     = 1000
	maxNameBytes = 4096
	maxMetaBytes = 1024
	// minTime and day limit a TTL and max_hold.
	minTime = 500 * time.Millisecond
	day     = 24 * time.Hour
	// maxKeep limits a period, and the time for which a mark is kept.
	maxKeep = 400 * day
)

// manyNames returns distinct names of the run, in their order.
func (r *run) manyNames(count int) (names []string) {
	for i := range count {
		names = append(names, r.numbered(10_000+i))
	}
	return names
}

// tickFor returns a tick whose mark has this many bytes.
func (r *run) tickFor(size int) string { return padded("", size-len(mark(r.name, ""))) }

func argumentsBeyondTheLimits(r *run, s subject) {
	const ms = time.Millisecond
	longName, longMeta := padded(r.name, maxNameBytes+1), padded("", maxMetaBytes+1)
	for what, options := range map[string]fields{
		"no names":                  several(),
		"an empty name in a list":   several(r.name, "", r.numbered(1)),
		"a long name in a list":     several(r.name, longName),
		"too many names":            several(r.manyNames(maxNames + 1)...),
		"several shared names":      several(r.name, r.numbered(1)).with("shared", 1),
		"a max_hold of zero":        {"max_hold_ms": 0},
		"a short max_hold":          {"max_hold_ms": minTime - ms},
		"a long max_hold":           {"max_hold_ms": day + ms},
		"a permit's short max_hold": {"limit": 1, "max_hold_ms": minTime - ms},
		"at_least above max_hold":   {"max_hold_ms": time.Minute, "at_least_ms": time.Minute + ms},
		"a long meta":               {"meta": longMeta},
		"a permit's long meta":      {"limit": 1, "meta": longMeta},
		"a weight of zero":          {"limit": 2, "weight": 0},
		"a weight above the limit":  {"limit": 2, "weight": 3},
		"an empty tick":             {"tick": ""},
		"a tick with the suffix":    {"tick": mark("1", "2")},
		"a long mark":               {"tick": r.tickFor(maxNameBytes + 1)},
		"a job without a name":      {"tick": 1, "name": ""},
		"a short keep":              {"tick": 1, "keep_ms": minTime - ms},
		"a long keep":               {"tick": 1, "keep_ms": maxKeep + ms},
		"a short period":            {"period_ms": time.Second - ms},
		"a long period":             {"period_ms": maxKeep + ms},
		"a job's negative wait":     {"tick": 1, "wait_ms": -2},
		"a job's short TTL":         {"tick": 1, "ttl_ms": minTime - ms},
		"a job's short max_hold":    {"tick": 1, "max_hold_ms": minTime - ms},
		"a job's long meta":         {"tick": 1, "meta": longMeta},
	} {
		if e := s.start(r.name, options, fields{"work_ms": 0}).await("left"); e.kind() != badArgument {
			r.Errorf("%s gave %v, want the language's error for arguments", what, e)
		}
	}
	s.expect("holder without a name", s.holder(""), badArgument)
	s.expect("holder with a long name", s.holder(longName), badArgument)
	if !s.isFake() && s.tap.accepted() > 0 {
		r.Error("the Locker has connected")
	}
	s.cycle(r.name) // so the hook got nothing before
	s.reports("granted", "", r.name)
}

func argumentsAtTheLimits(r *run, s subject) {
	names := r.manyNames(maxNames)
	all := s.lock("", several(append(names, names[0])...))
	all.hasNames(names...)
	s.heldBy(names[maxNames-1], all, "")
	if e := s.start("", several(names...), noWait).fails(busy); len(e.Get("message")) >= 1000 {
		r.Errorf("the error does not abbreviate the names: %v", e)
	}
	all.leave(ok)

	name, meta := padded(r.name, maxNameBytes), padded("", maxMetaBytes)
	h := s.lock("", several(name, r.numbered(1)),
		fields{"meta": meta, "max_hold_ms": day, "at_least_ms": day})
	s.heldBy(name, h, meta)
	h.leave(ok)

	tick := r.tickFor(maxNameBytes)
	s.once(r.name, tick, fields{"keep_ms": maxKeep}).entered().finish()
	s.once(r.name, tick).skips(alreadyDone)
	s.oncePer(r.numbered(3), maxKeep, fields{"keep_ms": maxKeep}).entered().finish()
	s.oncePer(r.numbered(3), maxKeep).skips(alreadyDone)

	// On a busy machine, this time may be over before the block begins or ends.
	shortest := fields{"max_hold_ms": minTime, "wait_ms": 0, "work_ms": 0}
	switch e := s.start(r.numbered(2), shortest).await("left"); e.kind() {
	case ok, lost, unavailable:
	default:
		r.Errorf("the shortest max_hold gave %v", e)
	}
}

// A node closes the connection of a request that is too large, and other acquires share that.
func TestLargestRequestIsServed(t *testing.T) {
	onlyInFull(t)
	alone(t, func(r *run) {
		r.user = fullUser
		r.ownWorker()
		var names []string
		for _, name := range r.manyNames(maxNames) {
			names = append(names, name+strings.Repeat("x", maxNameBytes-len(name)))
		}
		r.locker().cycle("", several(names...), fields{"meta": padded("", maxMetaBytes)})
	})
}

func TestFurtherPermissionsAreNamed(t *testing.T) {
	each(t, func(r *run) {
		l := r.locker()
		names := func(e event, words ...string) {
			r.Helper()
			for _, word := range words {
				if !strings.Contains(e.Get("message"), word) {
					r.Errorf("the error does not name %s: %v", word, e)
				}
			}
		}
		names(l.start("", several(r.name, r.numbered(1))).fails(misconfigured), "lock.macquire")
		names(l.expect("holder", l.holder(r.name), misconfigured), "lock.info")

		// A user who may take only the job's lock learns that before the work.
		name := "only-" + newID()
		r.must(r.do("ACL", "SETUSER", name, "on", ">"+password, "~"+r.name, "+@all").Err())
		narrow := r.lockerWith(r.settings(r.admin.RemoteAddr().String()).with("user", name))
		names(narrow.once(r.name, "7").fails(misconfigured), mark(r.name, "7"))

		// The other calls need no further permission.
		h := l.lock("", several(r.name, r.name), fields{"max_hold_ms": time.Hour, "meta": "m"})
		h.done()
		if h.waitLost(0) {
			r.Error("a loss is reported for a lock that is held")
		}
		waiter := l.start(r.name)
		r.awaitQueued(r.name, 1)
		l.close()
		waiter.fails(closed)
		r.awaitQueued(r.name, 0)
		h.leave(ok)
		r.awaitFree(r.name)
	})
}

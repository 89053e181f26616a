package membership

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// maxReasonBytes is the cluster's limit for the reason why a worker is unhealthy.
const maxReasonBytes = 256

// Request is what the worker sends next.
type Request struct {
	// Restart asks for POOL.LEAVE with RESTART, which ends the membership, instead of POOL.SYNC.
	Restart bool
	// Report is nil if the worker only reads its assignment.
	Report *Report
}

// Report is the whole state of a worker.
type Report struct {
	Number                    uint64
	Started, Leaving, Crashed bool
	Unhealthy                 string // the reason; empty for a healthy worker
	Failing                   int
	Released, Ready, Loads    []Pair
}

// Words returns the arguments of POOL.SYNC for a report, which may be nil.
func (r *Report) Words() []string {
	if r == nil {
		return nil
	}
	words := []string{"REPORT", strconv.FormatUint(r.Number, 10)}
	add := func(wanted bool, more ...string) {
		if wanted {
			words = append(words, more...)
		}
	}
	addPairs := func(option string, pairs []Pair) {
		add(len(pairs) > 0, option, strconv.Itoa(len(pairs)))
		for _, pair := range pairs {
			words = append(words, strconv.Itoa(pair.Partition), strconv.FormatUint(pair.Value, 10))
		}
	}
	add(r.Started, "STARTED")
	add(r.Leaving, "LEAVING")
	add(r.Crashed, "CRASHED")
	add(r.Unhealthy != "", "UNHEALTHY", r.Unhealthy)
	add(r.Failing > 0, "FAILING", strconv.Itoa(r.Failing))
	addPairs("RELEASED", r.Released)
	addPairs("READY", r.Ready)
	addPairs("LOAD", r.Loads)
	return words
}

// reporter is the part of State that decides what to send.
type reporter struct {
	mayStart, passedCheck bool
	started, crashed      bool
	unhealthy             string
	failing               int
	loads                 []Pair

	news     bool // the cluster needs a report
	outdated bool // the assignment may have changed

	sent        Request // the latest request
	last        Report  // the latest report
	mayHaveLeft bool
}

// Next returns the next request, if one is needed. Answered, Left or Failed must follow before the
// next call.
func (s *State) Next() (request Request, needed bool) {
	switch {
	case s.news:
		report := Report{
			Number: s.last.Number + 1, Started: s.started, Crashed: s.crashed,
			Leaving:   s.intent == leave || s.intent == leaveAfterPanic,
			Unhealthy: s.unhealthy, Failing: s.failing, Ready: s.readyPairs(), Loads: s.loads,
		}
		for _, partition := range slices.Sorted(maps.Keys(s.released)) {
			report.Released = append(report.Released, Pair{partition, s.released[partition]})
		}
		// Loads are not repeated after a failure. The next interval replaces them.
		request.Report, s.last, s.loads = &report, report, nil
	case s.intent == restart && len(s.held) == 0 && !s.ended:
		request.Restart = true
	case !s.outdated || s.ended:
		return Request{}, false
	}
	s.sent, s.news, s.outdated = request, false, false
	return request, true
}

func (s *State) readyPairs() (pairs []Pair) {
	for _, partition := range slices.Sorted(maps.Keys(s.preparing)) {
		if s.isReady(partition) {
			pairs = append(pairs, Pair{partition, s.incoming[partition].Token})
		}
	}
	return pairs
}

// Failed takes the failure of the last request. definite says that it certainly had no effect.
func (s *State) Failed(definite bool) {
	s.outdated = true
	s.news = s.news || s.sent.Report != nil
	s.mayHaveLeft = s.mayHaveLeft || !definite && s.sent.leaves()
}

func (r Request) leaves() bool { return r.Restart || r.Report != nil && r.Report.Leaving }

// confirm follows a valid reply.
func (s *State) confirm() {
	s.mayHaveLeft = s.mayHaveLeft || s.sent.leaves()
	// The cluster may have cancelled a preparation and begun it again. If it has just ignored the
	// same pairs, they wait for Poll, so that the worker does not send reports in a loop.
	ready := s.readyPairs()
	if len(ready) > 0 && (s.sent.Report == nil || !slices.Equal(ready, s.sent.Report.Ready)) {
		s.news = true
	}
}

// Left takes the reply that the last request has ended the membership.
func (s *State) Left() { s.mayHaveLeft = s.mayHaveLeft || s.sent.leaves() }

// MayHaveLeft reports whether the cluster may have received the worker's request to leave. If not,
// the end of the membership is an eviction or a takeover.
func (s *State) MayHaveLeft() bool { return s.mayHaveLeft }

// Outdate notes that the assignment may have changed, after a push or a reconnect.
func (s *State) Outdate() { s.outdated = true }

// Unconfirmed reports whether the cluster lacks a part of the worker's state that Poll repeats.
func (s *State) Unconfirmed() bool {
	return len(s.released) > 0 || len(s.readyPairs()) > 0 || s.unhealthy != s.last.Unhealthy
}

// Poll follows a time without requests.
func (s *State) Poll() { s.outdated, s.news = true, s.news || s.Unconfirmed() }

// AllowStart notes that the cluster's delay has passed and the program is ready. The start is
// reported once SetHealth has also had a success.
func (s *State) AllowStart() {
	s.mayStart = true
	s.start()
}

func (s *State) start() {
	if !s.started && s.mayStart && s.passedCheck && s.unhealthy == "" {
		s.started, s.news = true, true
	}
}

// Started reports whether the worker has started.
func (s *State) Started() bool { return s.started }

// SetHealth takes the result of a health check. A worker without a check passes nil once.
func (s *State) SetHealth(failure error) {
	// Another reason is no news, because errors often contain a port or a time.
	s.news = s.news || (failure != nil) != (s.unhealthy != "")
	if failure == nil {
		s.unhealthy, s.passedCheck = "", true
		s.start()
		return
	}
	reason := failure.Error()
	reason = strings.ToValidUTF8(reason[:min(len(reason), maxReasonBytes)], "")
	s.unhealthy = cmp.Or(reason, "the health check failed")
}

// SetFailing takes the number of functions that keep failing.
func (s *State) SetFailing(count int) {
	s.failing, s.news = count, s.news || count != s.failing
}

// SetLoads takes the loads of one interval.
func (s *State) SetLoads(loads []Pair) {
	s.loads, s.news = loads, s.news || len(loads) > 0
}

// Crash reports that the session is about to be closed because the program has died.
func (s *State) Crash() { s.crashed, s.news = true, true }

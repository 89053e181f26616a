package locktest

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/coordd/coordd/test/jepsen-lite/check"
	"github.com/coordd/coordd/test/jepsen-lite/report"
)

// cause is why two workers were inside at once.
type cause struct {
	name, title, advice string
	// unavoidable is true if no lock with a TTL can prevent the overlap. Only such an overlap is
	// acceptable, and only if fencing tokens have made it harmless.
	unavoidable bool
}

const tokenAdvice = "No lock with a TTL can prevent this. Pass a fencing token to the resource, " +
	"which must refuse a token that is lower than one it has seen."

var (
	pausedBeyondTTL  = cause{"paused", "A holder was paused beyond its TTL", tokenAdvice, true}
	delayedBeyondTTL = cause{"delayed", "A holder was delayed beyond its TTL", tokenAdvice, true}

	shortTTL = cause{
		name: "short-ttl", title: "The TTL is shorter than the work",
		advice: "Choose a TTL well above the longest work, or renew the lock while the work runs.",
	}
	uncheckedRelease = cause{
		name: "unchecked-release", title: "The release does not compare the value",
		advice: "Store a random value, and release with a script that deletes the key only if it " +
			"still has that value.",
	}
	checkThenSet = cause{
		name: "check-then-set", title: "A check is followed by a separate SET",
		advice: "Take the lock with one command: SET key value NX PX ttl.",
	}
	lostByServers = cause{
		name: "lost-lock", title: "The servers lost a lock that had not expired",
		advice: "A longer TTL does not help. A lock must be stored durably on a majority of " +
			"the servers before it is granted.",
	}
	unexplained = cause{
		name: "unexplained", title: "The lock did not exclude a second worker",
		advice: `Check that all workers use the same lock, print "begin" only after they have ` +
			`acquired it, and print "end" before they release it.`,
	}
)

// overlap is a hold during which another worker was inside. Holds are indexes of record.holds.
type overlap struct {
	// stale is the hold that had lost its lock, and other is the first that it overlapped with.
	stale, other int
	// releaser is the hold whose release deleted the lock of the stale hold, or -1.
	releaser int
	// deletion is the command that deleted that lock, if it was not the first release of a hold.
	deletion *command
	at       int64
	cause    cause
	fault    string // empty if no fault was in progress
	says     string
}

// overlaps explains every overlap. Of any two holds that overlap, at least one is the stale hold of
// a result. A paused holder thus counts once, however many holds pass during its pause.
func (r *record) overlaps() (found []overlap) {
	stale := map[int]bool{}
	for _, window := range report.Overlaps(r.held()) {
		valid := -1
		for _, held := range window.Holds {
			i, _ := strconv.Atoi(held.Holder)
			switch {
			case stale[i]:
			case valid < 0:
				valid = i
			default:
				one := r.explain(valid, i, found)
				found, stale[one.stale], valid = append(found, one), true, one.other
			}
		}
	}
	return found
}

// held converts the holds for the checker. Holder is the index.
func (r *record) held() (all []check.Held) {
	for i, h := range r.holds {
		all = append(all, check.Held{
			Key: "lock", Process: h.worker, Holder: strconv.Itoa(i), Token: h.token,
			From: h.begin, Until: h.end,
		})
	}
	return all
}

// explain finds out why the second hold began while the first was in progress.
func (r *record) explain(first, second int, earlier []overlap) overlap {
	at := r.holds[second].begin
	a, b := r.holds[first].worker, r.holds[second].worker
	grant := r.lastGrant(first, at)
	during := r.faultBetween(grant.sent, at)
	o := overlap{stale: first, other: second, releaser: -1, at: at, fault: during.name}
	if r.hasExpired(first, at) {
		return r.explainExpiry(o)
	}
	if r.hasExpired(second, at) {
		o.stale, o.other = second, first
		o.fault = r.faultBetween(r.lastGrant(second, at).sent, at).name
		return r.explainExpiry(o)
	}
	for _, before := range slices.Backward(earlier) {
		// The lock of that hold had expired, so a release that compares would have done nothing.
		if !before.cause.unavoidable && before.cause != shortTTL ||
			r.holds[before.stale].end < grant.sent-int64(r.ttl) {
			continue
		}
		release, found := r.release(before.stale)
		if found && release.key == grant.key && release.reply != "nil" && release.succeeded() &&
			release.sent > grant.answered && release.sent < at {
			o.cause, o.releaser = uncheckedRelease, before.stale
			o.says = fmt.Sprintf("The lock of %s had expired, and its %s deleted the lock of %s. "+
				"Then %s took the lock while %s was still inside.",
				release.worker, release.name, a, b, a)
			return o
		}
	}
	if del, found := r.foreignDelete(a, grant, at); found {
		o.cause, o.deletion = uncheckedRelease, &del
		o.says = fmt.Sprintf("A late or repeated %s of %s deleted the lock of %s. Then %s took "+
			"the lock while %s was still inside.", del.name, del.worker, a, b, a)
		return o
	}
	// One of the two has found the lock free before the other's SET was answered.
	readA, setA, checksA := r.checkBefore(first)
	readB, setB, checksB := r.checkBefore(second)
	switch {
	case checksA && checksB && setA.key == setB.key &&
		readB.sent < setA.answered && readA.sent < setB.answered:
		o.cause = checkThenSet
		o.says = fmt.Sprintf("%s and %s both found the lock free with %s, and then both took it "+
			"with a %s that has no NX.", a, b, readB.name, setB.name)
	case during.ofServers:
		o.cause = lostByServers
		o.says = fmt.Sprintf("%s got the lock %v after %s, which was still inside.",
			b, rounded(at-grant.sent), a)
	default:
		o.cause = unexplained
		o.says = fmt.Sprintf("%s began %v after %s, which was still inside.",
			b, rounded(at-r.holds[first].begin), a)
	}
	return o
}

// foreignDelete finds a command with which another worker deleted the key of a grant. Libraries
// send a release again if its reply was lost, and by then the lock may have a new holder.
func (r *record) foreignDelete(holder string, grant command, until int64) (command, bool) {
	for _, c := range r.commandsBetween(grant.answered, until) {
		if c.worker != holder && c.mayRelease() && !c.isScript() && c.succeeded() &&
			c.key == grant.key {
			return c, true
		}
	}
	return command{}, false
}

// hasExpired reports whether the TTL of hold i had run out at an instant. The margin allows for
// commands that follow the grant, such as a script that reads the token.
func (r *record) hasExpired(i int, at int64) bool {
	if r.ttl == 0 {
		return r.holds[i].paused
	}
	return at-r.lastGrant(i, at).sent >= int64(r.ttl)*9/10
}

func (r *record) explainExpiry(o overlap) overlap {
	h, other := r.holds[o.stale], r.holds[o.other].worker
	ttl, work := rounded(int64(r.ttl)), h.end-cmp.Or(h.answered, h.end)
	triedToRenew := slices.ContainsFunc(r.commandsOf(h.worker, h.begin, h.end), command.maySetTTL)
	switch {
	case h.paused:
		o.cause = pausedBeyondTTL
		o.says = fmt.Sprintf("%s was paused for %v, and its lock expired. %s took the lock, and "+
			"then %s resumed its work.", h.worker, rounded(h.answered-h.begin), other, h.worker)
	case o.fault == "" && work >= int64(r.ttl)/2, !triedToRenew && work >= int64(r.ttl)*9/10:
		o.cause = shortTTL
		o.says = fmt.Sprintf("%s worked for %v, and its lock had a TTL of %v. The lock expired, "+
			"and %s took it.", h.worker, rounded(work), ttl, other)
	default: // by a fault, or by a busy machine
		o.cause = delayedBeyondTTL
		o.says = fmt.Sprintf("%s or its renewals were delayed until its TTL of %v had run out, "+
			"and %s took the lock.", h.worker, ttl, other)
	}
	return o
}

// rounded rounds nanoseconds to about two digits.
func rounded(nanoseconds int64) time.Duration {
	switch d := time.Duration(nanoseconds); {
	case d >= time.Second:
		return d.Round(100 * time.Millisecond)
	case d >= 100*time.Millisecond:
		return d.Round(10 * time.Millisecond)
	case d >= time.Millisecond:
		return d.Round(time.Millisecond)
	default:
		return d.Round(time.Microsecond)
	}
}

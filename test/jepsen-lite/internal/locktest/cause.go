package locktest

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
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
		name: "unchecked-release", title: "A worker deleted the lock of another",
		advice: "Each acquire must store a new random value. Each deletion, also at start-up, must " +
			"compare that value in the same command or script; a separate GET is not enough.",
	}
	checkThenSet = cause{
		name: "check-then-set", title: "A check is followed by a separate SET",
		advice: "Take the lock with one command: SET key value NX PX ttl.",
	}
	lostByServers = cause{
		name: "lost-lock", title: "The servers lost a lock that had not expired",
		advice: "A lock must be stored durably, and on the next primary, before the work begins.",
	}
	noGrant = cause{
		name: "no-grant", title: "A worker began without a grant",
		advice: "Check the result of the acquire. After a refusal, a timeout or an error, " +
			"the work must not begin.",
	}
	sameToken = cause{
		name: "same-token", title: "Two holders passed the same token",
		advice: "Store a random value for each acquire, and read the token with FENCE key value.",
	}
	// sharedByScript is not reported as a cause. It makes the program unsupported.
	sharedByScript = cause{name: "shared"}
	unexplained    = cause{
		name: report.Unexplained, title: "The cause is not known",
		advice: `Look below for a command that changed the lock of another worker, for a "begin" ` +
			`without a grant, or for a release before "end". events.log has all commands.`,
	}
)

// overlap is a hold during which another worker was inside. Holds are indexes of record.holds.
type overlap struct {
	// stale is the hold that had lost its lock, and other is the first that it overlapped with.
	stale, other int
	// deletion is the command that deleted the lock of the stale hold.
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
				one := r.explain(valid, i)
				found, stale[one.stale], valid = append(found, one), true, one.other
			}
		}
	}
	return found
}

// held converts the holds for the checker. Holder is the index.
func (r *record) held() (all []check.Held) {
	for i, h := range r.holds {
		if h.end == h.begin {
			continue
		}
		all = append(all, check.Held{
			Key: "lock", Process: h.worker, Holder: strconv.Itoa(i), Token: h.token,
			From: h.begin, Until: h.end,
		})
	}
	return all
}

// explain returns the first cause with evidence for why two holds overlap.
func (r *record) explain(first, second int) overlap {
	at := r.holds[second].begin
	between := func(stale, other int) overlap {
		during := r.faultBetween(r.lease(stale, at).earliest, at)
		return overlap{stale: stale, other: other, at: at, fault: during.name}
	}
	for _, explains := range []func(*overlap) bool{
		r.explainNoGrant, r.explainCheckThenSet, r.explainDeletion, r.explainExpiry, r.explainLoss,
		r.explainSameToken,
	} {
		for _, o := range []overlap{between(first, second), between(second, first)} {
			if explains(&o) {
				return o
			}
		}
	}
	o := between(first, second)
	o.cause = unexplained
	o.says = fmt.Sprintf("%s began %v after %s, which was still inside. The commands do not prove "+
		"why. The data of the servers is kept in %s.",
		r.holds[second].worker, rounded(at-r.holds[first].begin), r.holds[first].worker, r.dataDir)
	return o
}

func (r *record) explainNoGrant(o *overlap) bool {
	o.cause = noGrant
	o.says = fmt.Sprintf("%s began although no reply had granted it the lock, and was inside "+
		"together with %s.", r.holds[o.stale].worker, r.holds[o.other].worker)
	return r.lacksGrant(o.stale)
}

func (r *record) explainCheckThenSet(o *overlap) bool {
	readA, setA, checksA := r.checkBefore(o.stale)
	readB, setB, checksB := r.checkBefore(o.other)
	o.cause = checkThenSet
	o.says = fmt.Sprintf("%s and %s both found the lock free with %s, and then both took it "+
		"with a %s that has no NX.", setA.worker, setB.worker, readB.name, setB.name)
	return checksA && checksB && setA.key == setB.key &&
		readB.sent < setA.answered && readA.sent < setB.answered
}

// explainDeletion looks for a successful release by a rival while the key certainly belonged to the
// stale hold: after its grant, before its expiry, and before any other possible grant.
func (r *record) explainDeletion(o *overlap) bool {
	for _, grant := range r.grants(o.stale) {
		for _, c := range r.commandsBetween(grant.answered, o.at) {
			if c.worker == grant.worker || c.server != grant.server && r.system != Coordd {
				continue
			}
			if r.lock.isGrant(c) || r.lock.isAttempt(c) && !c.acknowledged() {
				break
			}
			if c.class == "QUEUED" { // EXEC discards it if a watched key has changed
				continue
			}
			// A script may reply the same whether or not it has deleted the key, so it is evidence
			// only if nothing else can have freed the lock.
			if r.lock.isRelease(c) && c.succeeded() && !r.hasExpired(o.stale, c.answered) &&
				(c.isDelete() || c.isScript() && c.class != "nil" && !r.hasExpired(o.stale, o.at) &&
					!r.faultBetween(grant.earliest, o.at).ofServers && !r.hasOtherWrite(grant, c, o.at)) {
				o.cause, o.deletion = uncheckedRelease, &c
				o.says = fmt.Sprintf("The %s of %s deleted the lock of %s. Then %s took the lock.",
					c.name, c.worker, grant.worker, r.holds[o.other].worker)
				return true
			}
		}
	}
	return false
}

// hasOtherWrite reports whether a command other than a rival's release script can have replaced or
// deleted the value of a grant. The script may then be correct: it deletes its own value.
func (r *record) hasOtherWrite(grant, release command, until int64) bool {
	for _, c := range r.commandsBetween(grant.earliest-int64(r.ttl), until) {
		switch {
		case c.answered != 0 && c.answered < grant.earliest,
			c.server != grant.server && r.system != Coordd:
		case r.lock.isGrant(c) && c.sent > release.sent:
			return false
		case !r.lock.mayChange(c), r.lock.isAttempt(c), c.is("EXPIRE", "PEXPIRE"):
		case c.worker == grant.worker && r.lock.isRelease(c),
			c.worker != grant.worker && c.kind != release.kind:
			return true
		}
	}
	return false
}

func (r *record) explainSameToken(o *overlap) bool {
	h, other := r.holds[o.stale], r.holds[o.other]
	o.cause = sameToken
	o.says = fmt.Sprintf("%s and %s were inside with the token %d, so it excluded neither.",
		h.worker, other.worker, h.token)
	return h.token != 0 && h.token == other.token
}

func (r *record) explainExpiry(o *overlap) bool {
	h, other, lease := r.holds[o.stale], r.holds[o.other], r.lease(o.stale, o.at)
	ttl, paused := rounded(lease.ttl), r.pausedFor(h.worker, lease.earliest, o.at)
	renews := lease.session != "" || len(r.commandsOf(h.worker, h.begin, h.end)) > 0
	switch {
	case r.explainSameToken(o):
	case paused > 0:
		o.cause = pausedBeyondTTL
		o.says = fmt.Sprintf("%s was paused for %v, and its lock expired. %s took the lock, and "+
			"then %s resumed its work.", h.worker, rounded(paused), other.worker, h.worker)
	case h.work() >= lease.ttl*9/10 && (o.fault == "" || !renews && !r.usuallyRenews()):
		o.cause = shortTTL
		o.says = fmt.Sprintf("%s worked for %v, and its lock had a TTL of %v. The lock expired, "+
			"and %s took it.", h.worker, rounded(h.work()), ttl, other.worker)
	default: // by a fault, or by a busy machine
		o.cause = delayedBeyondTTL
		o.says = fmt.Sprintf("%s or its renewals were delayed until its TTL of %v had run out, "+
			"and %s took the lock.", h.worker, ttl, other.worker)
	}
	return r.hasExpired(o.stale, o.at)
}

// usuallyRenews covers renewals that were not recorded because no server could be reached.
func (r *record) usuallyRenews() bool {
	return slices.ContainsFunc(r.commands, func(c command) bool {
		return c.after == "begin" && c.maySetTTL() && c.key == r.lock.acquire.key && !r.lock.isAttempt(c)
	})
}

// explainLoss requires two acknowledged grants of the key, and no possible deletion between them.
func (r *record) explainLoss(o *overlap) bool {
	for _, a := range r.grants(o.stale) {
		for _, b := range r.grants(o.other) {
			if a.answered > b.answered || r.system == Redlock && a.server != b.server ||
				r.lease(o.stale, o.at).ttl == 0 || r.mayBeDeleted(a, b) {
				continue
			}
			if !r.faultBetween(a.earliest, o.at).ofServers {
				o.cause = sharedByScript
				return a.isScript()
			}
			o.cause = lostByServers
			o.says = fmt.Sprintf("%s granted the lock to %s. %v later, %s granted it to %s, although "+
				"no command can have deleted it.",
				a.server, a.worker, rounded(b.answered-a.answered), b.server, b.worker)
			// A command that is never refused, such as a SET without NX, grants nothing.
			return len(r.lock.refusals) > 0 || a.isAcquire() && a.class != "QUEUED"
		}
	}
	return false
}

// mayBeDeleted reports whether a command can have freed the lock between two grants. A command
// without a reply can run until the servers have recovered from the fault that delayed it.
func (r *record) mayBeDeleted(a, b command) bool {
	return slices.ContainsFunc(r.commandsBetween(r.start, b.answered), func(c command) bool {
		recovered := slices.ContainsFunc(r.injections, func(one injection) bool {
			return c.sent < one.until && one.until < a.earliest
		})
		switch {
		case c.acknowledged() && c.answered < a.earliest, !c.acknowledged() && recovered,
			r.system == Redlock && c.server != a.server, strings.HasPrefix(c.reply, "NOSCRIPT"):
			return false
		case c.isNative():
			return c.is("LOCK.FORCE", "SESSION.KILL") || c.isNativeRelease() && c.worker == a.worker
		case c.key != a.key:
			return c.is("FLUSHALL", "FLUSHDB") || c.isDelete() && c.arguments > 1
		}
		renews := c.worker == a.worker && (c.ttl > 0 || c.hasNumber) && !r.lock.isRelease(c)
		noEffect := r.lock.isRelease(c) && (c.class == "0" || r.madeRoom(c, a))
		return !renews && !noEffect && !c.isRead() && !c.is("FENCE", "WATCH") && !r.lock.isAttempt(c)
	})
}

// madeRoom reports whether a release must have run before a concurrent grant, because the lock of
// its sender would otherwise still have been there.
func (r *record) madeRoom(release, grant command) bool {
	for i, h := range slices.Backward(r.holds) {
		if h.begin < grant.answered {
			return h.worker == release.worker && release.after == "end" && release.succeeded() &&
				release.sent < grant.answered && r.grants(i) != nil && !r.hasExpired(i, grant.answered) &&
				!r.rivalMayHaveDeleted(r.grants(i)[0], grant.answered)
		}
	}
	return false
}

// rivalMayHaveDeleted reports whether another worker can have deleted the key of a grant.
func (r *record) rivalMayHaveDeleted(grant command, until int64) bool {
	return slices.ContainsFunc(r.commandsBetween(grant.earliest-int64(r.ttl), until),
		func(c command) bool {
			return c.worker != grant.worker && c.isDelete() && c.key == grant.key && c.class != "0" &&
				(c.answered == 0 || c.answered >= grant.earliest)
		})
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

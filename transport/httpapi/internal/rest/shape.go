package rest

// shape is what an object in an answer looks like. Objects may have fields that are not in it: clients ignore them.
type shape struct {
	name       string
	about      string
	properties []property
}

// property is one field of an object.
type property struct {
	name  string
	is    form
	of    *shape   // objects and rows
	words []string // aWord
	about string
	rare  bool // it may be missing
}

// form is how a value is told.
type form uint8

const (
	aText      form = iota
	aNumber         // a whole number
	aToken          // a fencing token: a string of digits, "0" for none
	aFlag           // true or false
	aMaybe          // a text, or null
	manyTexts       // an array of strings
	objects         // an array of objects
	aCursor         // where a list goes on: an opaque text, empty at the end
	aWord           // one of some words, which the native protocol tells by its number
	rowsOrNull      // an array of objects, which the native protocol tells as one flat array of their values; or null
	anObject
	manyNumbers // an array of whole numbers
)

// find gives the property of that name, or nil.
func (s *shape) find(name string) *property {
	if s == nil {
		return nil
	}
	for i := range s.properties {
		if s.properties[i].name == name {
			return &s.properties[i]
		}
	}
	return nil
}

// join puts lists of properties together.
func join(lists ...[]property) []property {
	var all []property
	for _, list := range lists {
		all = append(all, list...)
	}
	return all
}

// Properties that many shapes have.
var (
	pName = property{name: "name", about: "name of the lock"}
	pMode = property{name: "mode",
		about: "exclusive, shared, semaphore, multi, redis for a Redis value, or empty"}
	pToken  = property{name: "token", is: aToken, about: "fencing token of the grant"}
	pWaiter = property{name: "waiter",
		about: "ID of the acquire, which identifies its queue position and then its hold"}
	pSession = property{name: "session", about: "id of the session, empty for none"}
	pOwner   = property{name: "owner", about: "owner within the session, empty for none"}
	pClient  = property{name: "client", about: "client name of the session"}
	pMeta    = property{name: "meta", about: "metadata of the holder"}
	pNow     = property{name: "now_ms", is: aNumber,
		about: "cluster time of the response; compare the other times with it"}
	pDeadline = property{name: "deadline_ms", is: aNumber,
		about: "cluster time at which this expires, 0 for never"}
	pRemaining = property{name: "remaining_ms", is: aNumber,
		about: "milliseconds until deadline_ms, 0 for no deadline"}
	pUntil   = property{name: "until_ms", is: aNumber, about: "cluster time, 0 for none"}
	pSince   = property{name: "since_ms", is: aNumber, about: "cluster time at which this began"}
	pQueued  = property{name: "queued", is: aNumber, about: "position in the queue, starting at 1"}
	pPermits = property{name: "permits", is: aNumber, about: "permits of a semaphore, else 1"}
	pLimit   = property{name: "limit", is: aNumber,
		about: "total permits of the semaphore, else 0"}
	pCount  = property{name: "count", is: aNumber, about: "how often a reentrant owner holds it"}
	pReason = property{name: "reason", about: "why it ended"}
	pActor  = property{name: "actor", about: "the operator who ended it, empty for none"}
	pWhy    = property{name: "why", about: "what the operator gave as the reason"}
	pCursor = property{name: "cursor", is: aCursor,
		about: "cursor for the next page; empty on the last page"}
	pPosition = property{name: "position", about: "log position from which /v1/events continues"}
	pTTL      = property{name: "ttl_ms", is: aNumber, about: "time to live without a renewal"}
	pEarly    = property{name: "early_ms", is: aNumber, rare: true, about: "milliseconds without " +
		"a renewal after which it may expire early; absent unless it was opened with that option"}
	pWaited   = property{name: "waited_ms", is: aNumber, about: "how long it waited"}
	pHeld     = property{name: "held_ms", is: aNumber, about: "how long it was or is held"}
	pHolders  = property{name: "holders_total", is: aNumber, about: "number of holders"}
	pAt       = property{name: "at_ms", is: aNumber, about: "cluster time of the event"}
	pReserved = property{name: "reserved",
		about: "why the lock is reserved: delay, floor, unacknowledged, handover, or empty"}
	pWaitsFor = property{name: "waits_for", rare: true, about: "the lock that the queue of this " +
		"free lock waits for, because a multi-lock needs both; absent if the user may not read it"}
	pLockState  = property{name: "state", about: "held, reserved or free"}
	pUsed       = property{name: "used", is: aNumber, about: "permits in use"}
	pQueueTotal = property{name: "queued", is: aNumber, about: "number of waiters"}
)

var (
	openedShape = &shape{"SessionOpened", "A session that was opened.", []property{
		pSession, {name: "secret", about: "returned only once; send it in the header " + SecretHeader +
			" to use the session"}, pTTL, pNow, pDeadline, pEarly}}
	lossShape = &shape{"Loss",
		"A hold that ended without a release. Every renewal returns it until it is acknowledged.",
		[]property{
			pName, pWaiter, pToken, pOwner, pMode, pReason, pActor, pWhy, pAt, pUntil}}
	renewedShape = &shape{"SessionRenewed", "A session that was extended.", []property{
		pSession, pTTL, pNow, pDeadline, pEarly,
		{name: "losses", is: objects, of: lossShape, about: "the first 64 losses that are not acknowledged, oldest first"},
		{name: "losses_total", is: aNumber, about: "total number of unacknowledged losses"},
		{name: "more_losses", is: manyTexts, rare: true, about: "waiter IDs of the losses beyond 64"}}}
	sessionProperties = []property{
		pSession, pClient, pTTL, pNow, pDeadline, pRemaining, pEarly, pOrigin,
		{name: "holds_total", is: aNumber, about: "how many locks it holds"},
		{name: "waits_total", is: aNumber, about: "how many it waits for"},
		{name: "losses_total", is: aNumber, about: "losses that are not acknowledged"},
		{name: "node", is: aFlag, about: "whether the session belongs to a node"},
		{name: "killed", about: "the operator's reason when it was killed, else empty"},
		{name: "meta", about: "metadata of the session"}}
	sessionShape     = &shape{"Session", "A session.", sessionProperties}
	sessionListShape = &shape{"SessionList", "A page of sessions.", []property{pCursor, pPosition, pNow, {name: "sessions", is: objects, of: sessionShape, about: "sessions"}}}
	sessionHoldShape = &shape{"SessionHold", "What a session holds.", []property{
		pName, pMode, pToken, pWaiter, pOwner, pCount, pPermits, pSince, pDeadline, pMeta,
		pKnownSinceUnix}}
	sessionWaitShape = &shape{"SessionWait", "What a session waits for.", []property{pName, pMode, pWaiter, pOwner, pQueued, pDeadline}}
	sessionInfoShape = &shape{"SessionInfo", "A session with what it holds and waits for.", join(sessionProperties, []property{
		pKnownNowUnix,
		{name: "holds", is: objects, of: sessionHoldShape, about: "at most 1000"},
		{name: "waits", is: objects, of: sessionWaitShape, about: "at most 1000"}})}
	killedShape = &shape{"SessionKilled", "A session that was killed.", []property{pSession, pAt, pNow}}

	grantShape = &shape{"Grant", "A lock that is held.", []property{
		pToken, pRemaining, pNow, pDeadline, pWaiter, pMode, pName, {name: "names", is: manyTexts, about: "all names of the grant"}, pCount,
		{name: "until_ms", is: aNumber, about: "cluster time at which max_hold_ms ends it, 0 for none"},
		pWaited, pPermits, pLimit,
		{name: "began_ms", is: aNumber, rare: true,
			about: "only for a job: the value to send with done, or 0 for a tick"}}}
	placeShape = &shape{"Place", "A position in the queue. Use await to get the result.", []property{
		pQueued, pWaiter, pName, pNow, {name: "deadline_ms", is: aNumber,
			about: "cluster time at which the wait times out"}}}
	releasedShape = &shape{"Released", "The result of a release.", []property{
		{name: "count", is: aNumber,
			about: "how often a reentrant owner still holds the lock; 0 if it is released"}}}

	nameProperties = []property{
		pName, pLockState, pMode, pToken, pLimit, pUsed, pQueueTotal, pNow, pDeadline, pRemaining, pReserved,
		{name: "until_ms", is: aNumber,
			about: "cluster time at which the reservation ends, 0 for none"}}
	holderShape = &shape{"Holder", "Who holds a lock.", []property{
		pSession, pOwner, pClient, pWaiter, pToken, pMode, pPermits, pCount, pSince, pHeld, pWaited, pDeadline, pRemaining,
		{name: "until_ms", is: aNumber, about: "cluster time at which max_hold_ms ends it, 0 for none"},
		pMeta,
		{name: "kept", about: "why the lock stays reserved until deadline_ms after this hold has " +
			"ended, otherwise empty"}}}
	waiterShape = &shape{"Waiter", "A waiter of a lock.", []property{
		pSession, pOwner, pClient, pWaiter, pMode, pPermits, pQueued, pSince, pDeadline, pMeta}}
	lockShape = &shape{"Lock", "A name with its holders and waiters.", join(nameProperties, []property{
		pHolders, pWaitsFor,
		{name: "holders", is: objects, of: holderShape, about: "at most 100"},
		{name: "waiters", is: objects, of: waiterShape, about: "at most 100, in order"}})}
	lockSummaryShape = &shape{"LockSummary", "A name in a list, with its first holder.", join(nameProperties, []property{
		{name: "holder", about: "human-readable description of the holder"}, pSession, pOwner, pClient,
		pWaiter, pHolders})}
	lockListShape = &shape{"LockList", "A page of names.", []property{pCursor, pPosition, pNow, {name: "locks", is: objects, of: lockSummaryShape, about: "names"}}}
	pastShape     = &shape{"PastHolder", "A previous holder of a lock.", join([]property{
		pToken, pWaiter, pMode, pPermits, pSession, pOwner, pClient, pMeta, pWaited, pHeld, pSince,
		{name: "ended_ms", is: aNumber, about: "cluster time at which it ended"}, pReason, pActor,
		pWhy, pLockValue, pLastTTL, pOrigin, pSinceUnix, pEndedUnix, pBeganEarlier, pUnchecked},
		runProperties)}
	historyShape = &shape{"History", "The last holders of a lock.", join(holdReportProperties,
		historyProperties,
		[]property{{name: "history", is: objects, of: pastShape, about: "newest first"}})}
	forcedShape = &shape{"ForceUnlocked", "What a force-unlock did.", []property{
		{name: "ended", is: aNumber, about: "holds that ended"},
		{name: "until_ms", is: aNumber,
			about: "cluster time by which the lock can be granted again; 0 means now"}, pNow}}
	checkShape = &shape{"Check", "Whether a hold is current.", []property{
		pName, {name: "hold", about: "as given in the request"},
		{name: "valid", is: aFlag, about: "true only for the current holder"},
		{name: "state", about: "current, stale, ended, unknown or needs_waiter"}, pMode,
		{name: "token", is: aToken, about: "token of the current hold"}, pRemaining}}
	checksShape = &shape{"Checks", "The results of checks that were made at the same instant.",
		[]property{{name: "checks", is: objects, of: checkShape, about: "in the order of the request"}}}

	leaderShape = &shape{"Leader", "Who leads.", []property{
		{name: "leader", is: aMaybe,
			about: "owner of the leader, or its session if it has no owner; null if there is no leader"},
		{name: "value", about: "value that the leader publishes"}, pToken, pWaiter, pSession, pClient,
		pSince, pNow, pDeadline,
		{name: "until_ms", is: aNumber, about: "cluster time at which a reservation ends, 0 for none"},
		{name: "candidates", is: aNumber, about: "number of waiters"}}}
	candidatesShape = &shape{"Candidates", "The waiting candidates.",
		[]property{{name: "candidates", is: objects, of: waiterShape, about: "in order"}}}
	transferredShape = &shape{"Transferred", "Who leads next.", []property{
		{name: "leader", about: "owner of the next leader, or its session"}, pWaiter,
		{name: "pending", is: aFlag, about: "whether the new leader's hold has yet to begin"},
		{name: "token", is: aToken, about: "token of the next leader, 0 while it is pending"}}}

	eventShape = &shape{"Event", "A change, at its position in the log.", []property{
		pPosition, pAt,
		{name: "type", about: "began, ended, queued, waiter_granted, waiter_gone, reserved, vacant, " +
			"described, lost, acknowledged, session_ended, session_killed, pool_changed, pool_worker " +
			"or pool_partition"},
		pName, {name: "database", is: aNumber,
			about: "database of the name; native locks are in database 0"}, pToken, pWaiter, pMode,
		pSession, pOwner,
		{name: "holder", about: "human-readable description of the holder"}, pReason, pActor, pWhy,
		pMeta, pUntil, optionalNumber("partition", "the partition of a pool_partition event"),
		{name: "at_unix_ms", is: aNumber, rare: true, about: "at_ms in Unix time; absent in streams"}}}
	eventPageShape = &shape{"EventPage", "Changes after a position.", []property{pPosition, {name: "events", is: objects, of: eventShape, about: "in log order"}}}
)

package rest

var fSinceUnix = field{
	name: "since_unix_ms", in: inQuery, kind: number, option: "SINCE", most: 253_402_300_799_999,
	about: "omits what ended before this Unix time, in milliseconds",
}

var (
	pSinceUnix = property{name: "since_unix_ms", is: aNumber, about: "Unix time at which it began"}
	pEndedUnix = property{name: "ended_unix_ms", is: aNumber,
		about: "Unix time at which it ended; 0 if it has not"}
	pBeganEarlier = property{name: "began_earlier", is: aFlag, rare: true,
		about: "the hold is older than the records, and its start is when it was first seen"}
	pUnchecked = property{name: "unchecked", is: aFlag, rare: true,
		about: "a plain DEL released it after an attempt was refused, so either task may have sent it"}

	pDatabase  = property{name: "database", is: aNumber, about: "Redis database; 0 for a native lock"}
	pClass     = property{name: "class", about: "the name up to its last : or /, with * for each ID"}
	pLockValue = property{name: "value", rare: true, about: "the value or member of a Redis lock, " +
		"at most 128 bytes; empty if the user may run neither GET nor LOCK.INSPECT"}
	pLastTTL = property{name: "ttl_ms", is: aNumber, rare: true,
		about: "TTL at the grant or the last renewal, 0 for none; missing in the native history"}

	recordedHoldShape = &shape{"RecordedHold", "A hold that is part of an overrun.", []property{
		pToken, {name: "waiter", about: "ID of a native hold; empty for a Redis lock"},
		pSession, pClient, pOwner, pLockValue, pSince,
		{name: "ended_ms", is: aNumber, about: "cluster time at which it ended; 0 if it has not"},
		pLastTTL, pReason, pOrigin, pSinceUnix, pEndedUnix, pBeganEarlier, pUnchecked,
	}}
	overrunShape = &shape{"Overrun", "A holder that used its lock after the expiry.", []property{
		pName, pDatabase, pClass,
		{name: "action", about: "the last late request: renew, release, or delete for a plain DEL " +
			"that removed the last listed successor's lock"},
		{name: "at_ms", is: aNumber, about: "cluster time of that request"},
		{name: "at_unix_ms", is: aNumber, about: "Unix time of that request"},
		{name: "late_ms", is: aNumber, about: "time from the expiry to that request"},
		{name: "holder", is: anObject, of: recordedHoldShape, about: "the hold that expired"},
		{name: "successors_total", is: aNumber, about: "holds that began in the meantime"},
		{name: "successors", is: objects, of: recordedHoldShape, about: "at most 4, oldest first"},
	}}
	holdReportProperties = []property{
		pNow,
		{name: "known_since_ms", is: aNumber, about: "cluster time since which the records are complete"},
		{name: "now_unix_ms", is: aNumber, about: "Unix time of the response"},
		{name: "known_since_unix_ms", is: aNumber, about: "known_since_ms as Unix time"},
		pCursor,
		pMissingNodes,
		{name: "overruns", is: objects, of: overrunShape, about: "newest first"},
	}
	endedReservationShape = &shape{"EndedReservation", "A forced unlock of a lock that was only " +
		"reserved.", []property{{name: "at_unix_ms", is: aNumber, about: "its Unix time"}, pActor, pWhy}}
	historyProperties = []property{
		{name: "ended_reservations", is: objects, of: endedReservationShape,
			about: "the newest ones, on every page"},
		{name: "losses_known_since_unix_ms", is: aNumber, about: "Unix time since which all overruns " +
			"are listed, and all holds that did not end normally"},
		{name: "other_databases", is: manyTexts, about: "other databases with past holds of the name"},
	}

	unendingShape = &shape{"LockWithoutTTL", "A Redis lock that is held without a TTL.",
		[]property{pName, pDatabase, pSince, pSinceUnix}}
	classShape = &shape{"LockClass", "The recorded holds of a class of locks.", []property{
		pClass,
		{name: "level", about: "good, warn or bad"},
		{name: "advice", about: "one sentence for people; its wording may change"},
		{name: "last_cause_unix_ms", is: aNumber, rare: true,
			about: "Unix time at which the problem of the advice last occurred, if that is known"},
		{name: "overruns", is: aNumber, about: "recorded overruns"},
		{name: "overlaps", is: aNumber, about: "overruns during which another hold began"},
		{name: "holds", is: aNumber, about: "recorded holds that have ended"},
		{name: "since_ms", is: aNumber, about: "cluster time at which the oldest began; 0 for none"},
		{name: "expired", is: aNumber, about: "those that expired"},
		{name: "deleted", is: aNumber, about: "those that were deleted or overwritten by a request " +
			"that did not identify the holder"},
		{name: "forced", is: aNumber, about: "those that an operator ended"},
		{name: "unchecked", is: aNumber, about: "those whose release was unchecked; see RecordedHold"},
		{name: "held_max_ms", is: aNumber, about: "their longest duration"},
		{name: "sampled", is: aNumber, about: "the newest of them, which the percentiles describe"},
		{name: "held_p50_ms", is: aNumber, about: "their median duration"},
		{name: "held_p99_ms", is: aNumber, about: "p99 of their durations"},
		{name: "ttl_ms", is: aNumber, about: "their median TTL; 0 if none had one"},
		{name: "unfollowed", is: aNumber, about: "holds whose end is unknown, for lack of memory"},
		{name: "known_since_unix_ms", is: aNumber,
			about: "Unix time since which the counts are complete"},
		{name: "ttl_used_percent", is: aNumber, about: "the most of its TTL that a holder used " +
			"before it renewed or released; 100 or more after an overrun"},
		{name: "without_ttl", is: aNumber, about: "current and past holds without a TTL"},
		{name: "oldest_without_ttl", is: anObject, of: unendingShape, rare: true,
			about: "the oldest of the current ones"},
	}}
	overrunsShape = &shape{"Overruns", "Recent overruns, and hold times by class.",
		join(holdReportProperties, []property{
			{name: "classes", is: objects, of: classShape, about: "those with problems first"},
		})}
)

package rest

var (
	pDatabase  = property{name: "database", is: aNumber, about: "Redis database; 0 for a native lock"}
	pClass     = property{name: "class", about: "the name up to its last : or /, with * for each ID"}
	pLockValue = property{name: "value", rare: true, about: "the value or member of a Redis lock, " +
		"at most 128 bytes; empty if the user may run neither GET nor LOCK.INSPECT"}
	pLastTTL = property{name: "ttl_ms", is: aNumber, rare: true,
		about: "TTL at the grant or the last renewal, 0 for none; missing in the native history"}

	recordedHoldShape = &shape{"RecordedHold", "A hold that is part of an overrun.", []property{
		pToken, {name: "waiter", about: "ID of a native hold; empty for a Redis lock"},
		pSession, pClient, pLockValue, pSince,
		{name: "ended_ms", is: aNumber, about: "cluster time at which it ended; 0 if it has not"},
		pLastTTL, pReason, pOrigin,
	}}
	overrunShape = &shape{"Overrun", "A holder that used its lock after the expiry.", []property{
		pName, pDatabase, pClass,
		{name: "action", about: "the last late request: renew, release, or delete for a plain DEL " +
			"that removed the last listed successor's lock"},
		{name: "at_ms", is: aNumber, about: "cluster time of that request"},
		{name: "late_ms", is: aNumber, about: "time from the expiry to that request"},
		{name: "holder", is: anObject, of: recordedHoldShape, about: "the hold that expired"},
		{name: "successors_total", is: aNumber, about: "holds that began in the meantime"},
		{name: "successors", is: objects, of: recordedHoldShape, about: "at most 4, oldest first"},
	}}
	holdReportProperties = []property{
		pNow,
		{name: "known_since_ms", is: aNumber, about: "cluster time at which the nodes' records begin"},
		pMissingNodes,
		{name: "overruns", is: objects, of: overrunShape, about: "newest first"},
	}

	unendingShape = &shape{"LockWithoutTTL", "A Redis lock that is held without a TTL.",
		[]property{pName, pDatabase, pSince}}
	classShape = &shape{"LockClass", "The recorded holds of a class of locks.", []property{
		pClass,
		{name: "level", about: "good, warn or bad"},
		{name: "advice", about: "one sentence for people; its wording may change"},
		{name: "overruns", is: aNumber, about: "recorded overruns"},
		{name: "overlaps", is: aNumber, about: "overruns during which another hold began"},
		{name: "holds", is: aNumber, about: "recorded holds that have ended"},
		{name: "since_ms", is: aNumber, about: "cluster time at which the oldest began; 0 for none"},
		{name: "expired", is: aNumber, about: "those that expired"},
		{name: "held_p50_ms", is: aNumber, about: "their median duration"},
		{name: "held_p99_ms", is: aNumber, about: "p99 of their durations"},
		{name: "held_max_ms", is: aNumber, about: "their longest duration"},
		{name: "ttl_ms", is: aNumber, about: "their median TTL; 0 if none had one"},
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

package native

// sessionCommands are the commands for sessions and events.
var sessionCommands = map[string]spec{
	"SESSION.OPEN": {
		-1, roleUser, addsSession, fastWrite, noNames, parseOpen,
		"[PX ms] [EARLY ms] [NAME name] [META metadata]",
		"Opens a session, and returns its ID, secret, TTL and deadline. The session expires if it " +
			"is not renewed within the TTL. With EARLY, it may expire after that shorter time if gossip " +
			"reports its client as dead.",
	},
	"SESSION.RENEW": {
		-3, roleUser, givesBack, fastWrite, noNames, parseRenew,
		"id secret [ACK waiter ...]",
		"Renews a session with all its locks, and returns the lost locks that are not yet " +
			"acknowledged. A connection that sends this command can wait for locks only with ASYNC.",
	},
	"SESSION.MARK": {
		-5, roleUser, givesBack, fastWrite, noNames, parseMark,
		"id secret REQUEST n [LOW m]",
		"Uses a request number of a session and moves its low-water mark, without any other effect. " +
			"STALE means that the mark has passed the number.",
	},
	"SESSION.GRANT": {
		3, roleUser, addsNothing, fastWrite, firstName, parseGrant,
		"name waiter",
		"Returns the grant of a hold that SESSION.INFO lists, like LOCK.AWAIT without options.",
	},
	"SESSION.CLOSE": {
		-3, roleUser, givesBack, fastWrite, noNames, parseClose,
		"id secret [REQUEST n]",
		"Closes a session and releases all its locks. With REQUEST, it fails with STALE if the " +
			"low-water mark has reached that number.",
	},
	"SESSION.LIST": {
		-1, roleReader, addsNothing, fastRead, noNames, parseSessionList,
		"[CURSOR cursor] [COUNT n] [MATCH glob] [ALL] [ORIGINS]",
		"Lists the sessions whose client names match a pattern. ALL includes the sessions of nodes, " +
			"and ORIGINS adds the user and address of each.",
	},
	"SESSION.INFO": {
		-2, roleReader, addsNothing, fastRead, noNames, parseSessionInfo,
		"id [ORIGINS]",
		"Returns the locks that a session holds and waits for.",
	},
	"SESSION.KILL": {
		-4, roleOperator, addsNothing, adminWrite, noNames, parseKill,
		"id REASON text [NOW]",
		"Stops a session from being renewed, so that it expires at its deadline; for operators. NOW " +
			"ends it immediately, and only fencing tokens protect the data.",
	},
	"EVENTS.READ": {
		-2, roleReader, addsNothing, eventsRead, noNames, parseEventsRead,
		"position|$ [NAME name | PREFIX prefix | SESSION id ...] [CONTAINS text] [LOST] [COUNT n] " +
			"[BLOCK ms]",
		"Returns the lock and session events after a position, and the next position. LOST selects " +
			"holds that ended without a release. BLOCK waits for the first event.",
	},
	"EVENTS.SUBSCRIBE": {
		-2, roleReader, addsNothing, slowRead, noNames, nil,
		"position|$ [NAME name | PREFIX prefix | SESSION id ...] [CONTAINS text] [LOST]",
		"Pushes the lock and session events after a position. It needs RESP3.",
	},
	"EVENTS.UNSUBSCRIBE": {
		1, roleReader, addsNothing, slowRead, noNames, nil,
		"",
		"Ends the subscription to events.",
	},
}

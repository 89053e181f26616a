package native

import "github.com/coordd/coordd/internal/cmdinfo"

// lockCommands are the commands for locks, semaphores and elections.
var lockCommands = map[string]spec{
	"LOCK.ACQUIRE": {
		-2, roleUser, addsLock, blockingWrite, firstName, acquire(Acquire),
		"name [SHARED] " + cmdinfo.AcquireOptions + " [<TICK tick | PERIOD ms [AGE ms]> [KEEP ms]]",
		"Acquires a lock for a TTL or for the life of a session, and returns its fencing token. " +
			"WAIT joins the first-in, first-out queue. With TICK or PERIOD it starts a run of a " +
			"job, unless that is done.",
	},
	"LOCK.MACQUIRE": {
		-4, roleUser, addsLock, blockingWrite, listedNames, acquire(AcquireSet),
		"count name [name ...] " + cmdinfo.AcquireOptions,
		"Acquires several locks atomically, with one fencing token. If one of them ends, all end.",
	},
	"SEMAPHORE.ACQUIRE": {
		-3, roleUser, addsLock, blockingWrite, firstName, acquire(AcquirePermits),
		"name limit [PERMITS n] " + cmdinfo.AcquireOptions,
		"Acquires permits of a semaphore that has limit permits in total. Tokens do not order " +
			"permits, so check them with FENCE.CHECK and their waiter ID.",
	},
	"LOCK.AWAIT": {
		-3, roleUser, addsNothing, blockingWrite, firstName, parseAwait,
		"name waiter [TIMEOUT ms | ASYNC]",
		"Returns the result of a waiting acquire: its grant, its error, or its queue position after " +
			"TIMEOUT.",
	},
	"LOCK.RENEW": {
		-3, roleUser, givesBack, fastWrite, firstName, onLock(Renew),
		"name hold [PX ms]",
		"Extends a lock that was acquired with PX.",
	},
	"LOCK.RELEASE": {
		-3, roleUser, givesBack, fastWrite, firstName, release("LOCK.RELEASE"),
		"name hold [SESSION id secret [OWNER owner]] [ALL] [REQUEST n [LOW m]]",
		"Releases a lock, or decrements the count of a reentrant owner. The hold is a token or a " +
			"waiter ID. A lock of a session needs SESSION.",
	},
	"LOCK.CANCEL": {
		-3, roleUser, givesBack, fastWrite, firstName, parseCancel,
		"name <waiter | OWNER owner | NUMBER n> [SESSION id secret [REQUEST n]]",
		"Cancels a waiting acquire, or releases the lock if it was already granted. Retry it until " +
			"you get a reply. A late cancel by OWNER can end a later acquire of that owner.",
	},
	"LOCK.META": {
		-4, roleUser, addsNothing, fastWrite, firstName, onLock(Describe),
		"name hold text [SESSION id secret [OWNER owner]] [REQUEST n [LOW m]]",
		"Replaces the metadata of a hold.",
	},
	"LOCK.INFO": {
		-2, roleReader, addsNothing, fastRead, firstName, parseInfo,
		"name [BRIEF]",
		"Returns the holders and waiters of a lock, and until when it is reserved. BRIEF lists only " +
			"the first holder.",
	},
	"LOCK.HISTORY": {
		-2, roleReader, addsNothing, fastRead, firstName, parseHistory,
		"name [COUNT n] [ALL [DB n] [SINCE unix-ms] [CURSOR cursor]]",
		"Lists the previous holders of a lock, with their tokens, wait and hold times, and why each " +
			"hold ended. ALL includes Redis locks and overruns.",
	},
	"LOCK.OVERRUNS": {
		-1, roleReader, addsNothing, slowRead, noNames, parseOverruns,
		"[MATCH glob] [SINCE unix-ms] [CURSOR cursor] [COUNT n]",
		"Lists the holders that used a lock after it had expired, and compares hold times with TTLs " +
			"for each class of locks.",
	},
	"LOCK.LIST": {
		-1, roleReader, addsNothing, fastRead, noNames, parseLockList,
		"[CURSOR cursor] [COUNT n] [MATCH glob] [ALL]",
		"Lists the native locks that are held, reserved or waited for. ALL includes Redis keys.",
	},
	"LOCK.INSPECT": {
		2, roleReader, addsNothing, fastRead, firstName, parseInspect,
		"name",
		"Returns LOCK.INFO with the content of a Redis key, and the client, user and address of " +
			"each holder and waiter.",
	},
	"LOCK.TOP": {
		-1, roleReader, addsNothing, slowRead, noNames, parseTop,
		"[BY order] [DESC] [KIND kind] [CONTENDED] [MATCH glob] [UTF8] [CURSOR cursor] [COUNT n]",
		"Lists locks and Redis keys, ordered by since (the default), deadline, name, kind, queued, " +
			"conflicts or contention. It visits all names.",
	},
	"LOCK.FORCE": {
		-4, roleOperator, addsNothing, adminWrite, firstName, parseForce,
		"name REASON text [WAITER waiter] [FINGERPRINT fingerprint] [NOW]",
		"Revokes a lock from all its holders, or from one; for operators. The next grant waits " +
			"until they acknowledge or their deadlines pass. With NOW it does not wait, and only " +
			"fencing tokens protect the data. A Redis key needs NOW. All names of a multi-lock end " +
			"together. With the FINGERPRINT from LOCK.INSPECT, it fails if the holders have changed.",
	},
	"FENCE.CHECK": {
		-3, roleReader, addsNothing, fastRead, pairedNames, onLock(Check),
		"name hold [name hold ...]",
		"Checks whether holds are current, all at the same instant. Give a token, or the waiter ID " +
			"of a semaphore permit.",
	},
	"ELECTION.CAMPAIGN": {
		-2, roleUser, addsLock, campaignWrite, firstName, acquire(Campaign),
		"name [VALUE text] " + cmdinfo.SessionOptions,
		"Becomes the leader of an election, or joins its queue. OWNER names the candidate, and " +
			"VALUE is published while it leads.",
	},
	"ELECTION.LEADER": {
		2, roleReader, addsNothing, fastRead, firstName, onLock(Leader),
		"name",
		"Returns the current leader, or nil if there is none.",
	},
	"ELECTION.CANDIDATES": {
		2, roleReader, addsNothing, fastRead, firstName, parseCandidates,
		"name",
		"Lists the waiting candidates in queue order.",
	},
	"ELECTION.PROCLAIM": {
		-5, roleUser, addsNothing, fastWrite, firstName, onLock(Proclaim),
		"name hold VALUE text SESSION id secret [OWNER owner] [REQUEST n [LOW m]]",
		"Changes the value that the leader publishes.",
	},
	"ELECTION.RESIGN": {
		-3, roleUser, givesBack, fastWrite, firstName, release("ELECTION.RESIGN"),
		"name hold SESSION id secret [OWNER owner] [REQUEST n [LOW m]]",
		"Gives up leadership, so that the next candidate leads.",
	},
	"ELECTION.TRANSFER": {
		-5, roleUser, addsNothing, fastWrite, firstName, onLock(Transfer),
		"name hold TO candidate SESSION id secret [OWNER owner] [REQUEST n [LOW m]]",
		"Transfers leadership to a waiting candidate, given by its waiter ID or owner.",
	},
}

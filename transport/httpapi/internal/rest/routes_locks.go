package rest

import (
	"net/http"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/native"
)

// Fields of every acquire.
var (
	fTTL = field{name: "ttl_ms", in: inBody, kind: number, option: "PX", least: command.MinLockTTL,
		most:  command.MaxLockTTL,
		about: "TTL in milliseconds of a lock without a session; extend it with renew"}
	fMeta = field{name: "meta", in: inBody, option: "META", most: command.MaxHoldMetadataBytes,
		about: "metadata that other clients can read"}
	fWait = []field{
		{name: "wait_ms", in: inBody, kind: number, option: "WAIT", most: command.MaxWaitMilliseconds,
			about: "how long to wait in the queue, in milliseconds; by default the request does not " +
				"wait"},
		{
			name: "async", in: inBody, kind: flag, option: "ASYNC",
			with: []string{"session", "wait_ms"},
			about: "with session and wait_ms: return the queue position immediately, with status 202; " +
				"get the result with await",
		},
		{
			name: "reentrant", in: inBody, kind: flag, option: "REENTRANT",
			with:  []string{"owner", "request"},
			about: "with owner and request: let the same owner acquire the lock again, and count it",
		},
		{name: "max_hold_ms", in: inBody, kind: number, option: "MAXHOLD", least: command.MinMaxHold,
			most: command.MaxMaxHold, about: "maximum hold time in milliseconds, regardless of renewals"},
		{name: "delay_ms", in: inBody, kind: number, option: "DELAY", most: command.MaxLockDelay,
			about: "how long the lock stays unavailable if the hold ends without a release, in " +
				"milliseconds"},
		{name: "at_least_ms", in: inBody, kind: number, option: "ATLEAST", most: command.MaxAtLeast,
			about: "minimum time after the grant for which the lock stays taken, in milliseconds"},
	}
	fNumbers = []field{fRequest, fLow}
)

func acquireFields(first ...field) []field {
	return append(append(append(first, fTTL, fSession, fOwner, fMeta), fWait...), fNumbers...)
}

// oneOwner says that a hold belongs to a session or has a time to live of its own.
var oneOwner = []string{"session", "ttl_ms"}

var grantAnswer = answer{kind: granted, status: http.StatusOK, shape: grantShape, says: "the grant"}

var lockRoutes = []*route{
	{method: http.MethodGet, pattern: "/v1/locks", id: "listLocks", command: "LOCK.LIST", group: "locks",
		summary: "Lists the locks that are held, reserved or waited for, a page at a time.",
		fields: []field{fCursor, fCount, fMatch,
			{name: "all", in: inQuery, kind: flag, option: "ALL", about: "include Redis keys"}},
		answer: answer{status: http.StatusOK, shape: lockListShape, says: "a page of names"}},
	{method: http.MethodGet, pattern: "/v1/locks/{name}", id: "getLock", command: "LOCK.INFO", group: "locks",
		summary: "Returns the holders and waiters of a lock. An unused name has the state free.",
		fields:  []field{fName},
		answer:  answer{status: http.StatusOK, shape: lockShape, says: "the name"}},
	{method: http.MethodGet, pattern: "/v1/locks/{name}/history", id: "getLockHistory", command: "LOCK.HISTORY", group: "locks",
		summary: "Lists the previous holders of a native or Redis lock, why each hold ended, and the " +
			"lock's overruns. It asks every member.",
		fields: []field{fName,
			{name: "count", in: inQuery, kind: number, option: "COUNT", least: 1,
				most: native.MaxOverruns, about: "maximum number of holds, 32 by default"},
			fSinceUnix, fCursor,
			{name: "database", in: inQuery, kind: number, option: "DB", most: command.MaxDatabases - 1,
				about: "the Redis database, 0 by default"}},
		always: []string{"ALL"},
		answer: answer{status: http.StatusOK, shape: historyShape, says: "past holders"}},
	{method: http.MethodPost, pattern: "/v1/locks/{name}/acquire", id: "acquireLock", command: "LOCK.ACQUIRE", group: "locks",
		summary: "Acquires a lock, and optionally waits in its queue. If the client disconnects, it " +
			"leaves the queue, unless the request has a number. With tick or period_ms, it starts a " +
			"run of a job, unless that run is done.",
		fields: append(acquireFields(fName, field{name: "mode", in: inBody, kind: choice,
			words: map[string][]string{"exclusive": nil, "shared": {"SHARED"}},
			about: "exclusive by default; shared holders do not exclude each other",
		}), jobAcquireFields...),
		one: oneOwner, answer: grantAnswer},
	{method: http.MethodPost, pattern: "/v1/locks/{name}/await", id: "awaitLock", command: "LOCK.AWAIT", group: "locks",
		summary: "Returns the result of a waiting acquire: its grant, its error, or its queue " +
			"position. Disconnecting does not leave the queue.",
		fields: []field{fName, required(field{
			name: "waiter", in: inBody, pattern: idPattern, about: "waiter ID of the acquire",
		}),
			{name: "timeout_ms", in: inBody, kind: number, option: "TIMEOUT",
				most:  command.MaxWaitMilliseconds,
				about: "how long to wait for the result, in milliseconds"}},
		answer: grantAnswer},
	{method: http.MethodPost, pattern: "/v1/locks/{name}/renew", id: "renewLock", command: "LOCK.RENEW", group: "locks",
		summary: "Extends a lock that was acquired with ttl_ms.", fields: []field{fName, fHold, fTTL},
		answer: answer{status: http.StatusOK, shape: grantShape,
			says: "the grant with its new deadline"}},
	{method: http.MethodPost, pattern: "/v1/locks/{name}/release", id: "releaseLock", command: "LOCK.RELEASE", group: "locks",
		summary: "Releases a lock, or decrements the count of a reentrant owner.",
		fields: append([]field{fName, fHold, fSession, fOwner, {name: "all", in: inBody, kind: flag,
			option: "ALL", about: "release the lock regardless of the reentrant count"}}, fNumbers...),
		answer: answer{kind: counted, status: http.StatusOK, shape: releasedShape,
			says: "the remaining hold count"}},
	{method: http.MethodPost, pattern: "/v1/locks/{name}/cancel", id: "cancelLock", command: "LOCK.CANCEL", group: "locks",
		summary: "Cancels a waiting acquire, or releases the lock if it was already granted. Retry " +
			"it until you get a response.",
		fields: []field{fName, {
			name: "waiter", in: inBody, pattern: idPattern, about: "waiter ID of the acquire",
		}, {
			name: "owner", in: inBody, option: "OWNER", least: 1,
			most: command.MaxOwnerBytes, with: []string{"session"},
			about: "owner of the acquire, instead of waiter",
		},
			{
				name: "number", in: inBody, kind: number, option: "NUMBER", least: 1,
				most: maxSafe, with: []string{"session"},
				about: "request number of the acquire, instead of waiter",
			}, fSession},
		one: []string{"waiter", "owner", "number"}, answer: answer{kind: nothing,
			status: http.StatusNoContent, says: "the acquire neither waits nor holds the lock"}},
	{method: http.MethodPut, pattern: "/v1/locks/{name}/meta", id: "describeLock", command: "LOCK.META", group: "locks",
		summary: "Replaces the metadata of a hold.",
		fields: []field{fName, fHold, {name: "meta", in: inBody, required: true,
			most: command.MaxHoldMetadataBytes, about: "the new metadata"}, fSession, fOwner},
		answer: answer{kind: nothing, status: http.StatusNoContent, says: "the change was applied"}},
	{method: http.MethodPost, pattern: "/v1/locks/{name}/force-unlock", id: "forceUnlock", command: "LOCK.FORCE", group: "locks", operators: true,
		summary: "Revokes a lock from its holders; for operators. The next grant waits until they " +
			"acknowledge the loss or their deadlines pass. A Redis key needs now. All names of a " +
			"multi-lock end together.",
		fields: []field{fName, fReason, {
			name: "waiter", in: inBody, option: "WAITER", pattern: idPattern,
			about: "only this hold",
		}, {
			name: "fingerprint", in: inBody, option: "FINGERPRINT", pattern: `^[0-9a-f]+\.[0-9]+-[0-9]+$`,
			notNull: true,
			about: "the fingerprint from inspect; if the holders have changed since, the request " +
				"fails with the code conflict",
		}, fAtOnce},
		answer: answer{status: http.StatusOK, shape: forcedShape, says: "the holds that were ended"}},
	{method: http.MethodPost, pattern: "/v1/multilocks/acquire", id: "acquireLocks", command: "LOCK.MACQUIRE", group: "locks",
		summary: "Acquires several locks atomically, with one token. If one of them ends, all end.",
		fields: acquireFields(field{name: "names", in: inBody, kind: countedAll, required: true,
			least: 1, most: command.MaxNamesPerLock, about: "the lock names, without duplicates"}),
		one: oneOwner, answer: grantAnswer},
	{method: http.MethodPost, pattern: "/v1/semaphores/{name}/acquire", id: "acquirePermits", command: "SEMAPHORE.ACQUIRE", group: "locks",
		summary: "Acquires permits of a semaphore. To await, release, cancel or inspect them, use " +
			"the lock routes with the waiter ID.",
		fields: acquireFields(fName, field{name: "limit", in: inBody, kind: number, required: true,
			least: 1, most: command.MaxPermits,
			about: "total number of permits; all clients must give the same"},
			field{name: "permits", in: inBody, kind: number, option: "PERMITS", least: 1,
				most: command.MaxPermits, about: "number of permits to acquire, 1 by default"}),
		one: oneOwner, answer: grantAnswer},
	{method: http.MethodPost, pattern: "/v1/check", id: "checkHolds", command: "FENCE.CHECK", group: "locks",
		summary: "Checks whether holds are current, all at the same instant.",
		fields:  []field{{name: "checks", in: inBody, kind: pairs, required: true, least: 1, most: command.MaxChecks, about: "objects with the name of a lock and a hold: a token or a waiter id, as a string"}},
		answer: answer{kind: listed, status: http.StatusOK, shape: checksShape, list: "checks",
			says: "one result for each check"}},
}

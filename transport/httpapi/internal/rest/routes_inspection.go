package rest

import (
	"net/http"

	"github.com/coordd/coordd/internal/native"
)

var fOrigins = field{
	name: "origins", in: inQuery, kind: flag, option: "ORIGINS",
	about: "also return the connection that last opened or renewed each session",
}

// inspectionRoutes combine the replicated state with what the nodes have recorded in memory.
var inspectionRoutes = []*route{
	{
		method: http.MethodGet, pattern: "/v1/locks/{name}/inspect", id: "inspectLock",
		command: "LOCK.INSPECT", group: "locks", fields: []field{fName},
		summary: "Returns a lock with the content of its Redis key, and the client, user and address " +
			"of each holder and waiter. It asks every member.",
		answer: answer{status: http.StatusOK, shape: inspectedShape, says: "the lock"},
	},
	{
		method: http.MethodGet, pattern: "/v1/top", id: "topLocks", command: "LOCK.TOP",
		group: "locks",
		summary: "Returns a page of the locks and Redis keys of database 0 in a chosen order. " +
			"Each request visits all names and asks every member.",
		fields: []field{
			{
				name: "by", in: inQuery, kind: choice, words: optionWords("BY", native.TopOrders),
				about: "the order, since by default; contention is queued plus conflicts",
			},
			{name: "desc", in: inQuery, kind: flag, option: "DESC", about: "reverse the order"},
			{
				name: "kind", in: inQuery, kind: choice, words: optionWords("KIND", native.TopKinds),
				about: "only names of this kind",
			},
			{
				name: "contended", in: inQuery, kind: flag, option: "CONTENDED",
				about: "only names with waiters or conflicts, including those that are free now",
			},
			{
				name: "utf8", in: inQuery, kind: flag, option: "UTF8",
				about: "let ? in the pattern match a character instead of a byte",
			},
			fMatch, fCursor, fCount,
		},
		answer: answer{status: http.StatusOK, shape: topShape, says: "a page of names"},
	},
	{
		method: http.MethodGet, pattern: "/v1/overruns", id: "listOverruns", command: "LOCK.OVERRUNS",
		group: "locks",
		summary: "Lists the holders that used a lock after it had expired, and compares hold times " +
			"with TTLs for each class of locks. It asks every member. The pattern may also be a class.",
		fields: []field{fMatch, fSinceUnix, fCursor, {
			name: "count", in: inQuery, kind: number, option: "COUNT", least: 1, most: native.MaxOverruns,
			about: "maximum number of overruns, 20 by default",
		}},
		answer: answer{status: http.StatusOK, shape: overrunsShape, says: "overruns and classes"},
	},
	{
		method: http.MethodGet, pattern: "/v1/metrics", id: "getMetrics", command: "COORDD.METRICS",
		group: "cluster",
		summary: "Returns the resources of every member, and the cluster's rates and commit latency " +
			"over time. It needs no leader.",
		fields: []field{{
			name: "window_ms", in: inQuery, kind: number, option: "WINDOW",
			least: native.MinMetricsWindow, most: native.MaxMetricsWindow,
			about: "period that the 60 points cover, in milliseconds; five minutes by default",
		}},
		answer: answer{status: http.StatusOK, shape: metricsShape, says: "resources and points"},
	},
}

// optionWords maps each value of a choice to a native option with that value.
func optionWords(option string, values []string) map[string][]string {
	words := map[string][]string{}
	for _, value := range values {
		words[value] = []string{option, value}
	}
	return words
}

var (
	pOrigin = property{name: "origin", is: anObject, of: originShape, rare: true,
		about: "missing if no member knows the client, or if the user may not see it"}
	pMissingNodes = property{name: "missing_nodes", is: manyTexts,
		about: "IDs of the members that did not report, so that data may be missing"}
	pHeldSince = property{name: "since_ms", is: aNumber, about: "cluster time of the oldest " +
		"grant; 0 if it is not held, or if it is a Redis key that is older than every member's records"}
	pKnownSinceUnix = property{name: "since_unix_ms", is: aNumber, rare: true,
		about: "since_ms in Unix time, if it is known"}
	pKnownNowUnix = property{name: "now_unix_ms", is: aNumber, rare: true,
		about: "now_ms in Unix time, if a row has since_unix_ms; their difference includes outages"}
	pStateMemory = property{name: "state_memory_bytes", is: aNumber,
		about: "estimated memory of the state"}
	pEndUnix = property{name: "end_unix_ms", is: aNumber, about: "end of the period, in Unix time"}

	originShape = &shape{"Origin", "The connection through which a lock was taken.", []property{
		{name: "name", about: "from CLIENT SETNAME, or empty"},
		{name: "library", about: "from CLIENT SETINFO or the User-Agent header, or empty"},
		{name: "user", about: "the authenticated user"},
		{name: "address", about: "the client's address, as the node sees it"},
		{name: "node_id", about: "the node that served the client"},
		{name: "renewed", is: aFlag,
			about: "the client extended the TTL of the Redis key; the key's creator is unknown"},
	}}
	keyMemberShape = &shape{"KeyMember", "A member of a Redis collection, with the client that " +
		"wrote it last.", []property{
		{name: "member", about: "the field or member, at most 256 bytes"},
		{name: "value", about: "the value of a field or the score of a member, at most 256 bytes"},
		pOrigin,
	}}
	inspectedHolderShape = &shape{"InspectedHolder", "A holder with its client.",
		join(holderShape.properties, []property{pOrigin, pKnownSinceUnix})}
	inspectedWaiterShape = &shape{"InspectedWaiter", "A waiter with its client.",
		join(waiterShape.properties, []property{pOrigin, pKnownSinceUnix})}
	inspectedShape = &shape{"InspectedLock", "A name with everything that is known about its " +
		"holders. Its own origin is the client that created the Redis key.",
		join(nameProperties, []property{
			pHolders, pWaitsFor,
			{name: "holders", is: objects, of: inspectedHolderShape, about: "native ones, at most 100"},
			{name: "waiters", is: objects, of: inspectedWaiterShape, about: "at most 100, in order"},
			pHeldSince, pKnownSinceUnix, pKnownNowUnix,
			{name: "other_names", is: manyTexts, rare: true,
				about: "the other names of a multi-lock that is held, as far as the user may see them"},
			{name: "other_names_total", is: aNumber, rare: true, about: "number of all other names"},
			{name: "type", about: "string, hash, set, zset or list for a Redis key, otherwise empty"},
			{name: "value", about: "the value of a string, at most 256 bytes"},
			{name: "members_total", is: aNumber, about: "size of a Redis collection"},
			{name: "members", is: objects, of: keyMemberShape, about: "at most 100; none for a list"},
			pOrigin, pMissingNodes,
			{name: "other_databases", is: manyTexts, about: "databases above 0 with a key of this name"},
			{name: "fingerprint", rare: true, about: "identifies the current holders, for force-unlock"},
		})}

	topRowShape = &shape{"TopLock", "A name with its first holder.", []property{
		pName,
		{name: "kind", about: "exclusive, shared, semaphore or multi for a native lock; string, " +
			"hash, set, zset or list for a Redis key; reserved; or free"},
		pToken, pHeldSince, pDeadline, pQueueTotal,
		{name: "conflicts", is: aNumber,
			about: "attempts in the last four to five minutes that found it held"},
		{name: "holders_total", is: aNumber, about: "native holders, or the size of a collection"},
		{name: "holder", about: "the session's client name, or the value or first member of a Redis " +
			"key; at most 256 bytes"},
		pSession, pOwner, pOrigin, pKnownSinceUnix,
	}}
	topShape = &shape{"TopLocks", "A page of names in a chosen order.", []property{
		pCursor, pNow, pKnownNowUnix,
		{name: "total", is: aNumber, about: "matching names on all pages"},
		{name: "queued", is: aNumber, about: "waiters of all matching names"},
		pMissingNodes,
		{name: "locks", is: objects, of: topRowShape, about: "names"},
		{name: "other_databases", is: manyTexts, about: "databases above 0 that have keys"},
	}}

	certificateShape = &shape{"Certificate", "A certificate file of a node.", []property{
		{name: "flag", about: "the flag that names the file"},
		{name: "expires_unix_ms", is: aNumber, about: "earliest expiry in the file, in Unix time"},
	}}
	quotaShape = &shape{"Quota", "A user's quota on one node.", []property{
		{name: "user", about: "name of the user"},
		{name: "resource", about: "connections, sessions, locks, waiters or requests"},
		{name: "used", is: aNumber, about: "current usage; always 0 for requests"},
		{name: "limit", is: aNumber, about: "the limit; for requests, per second"},
	}}
	resourcesShape = &shape{"NodeResources", "A member's use of its machine.", []property{
		{name: "node_id", about: "id of the node"},
		pStateMemory,
		{name: "max_state_memory_bytes", is: aNumber, about: "limit of the state's memory; 0 for none"},
		{name: "process_memory_bytes", is: aNumber, about: "memory that the Go runtime uses"},
		{name: "disk_free_bytes", is: aNumber, about: "available in the data directory"},
		{name: "disk_total_bytes", is: aNumber, about: "size of that file system; 0 if unknown"},
		{name: "disk_sync_p99_us", is: aNumber,
			about: "p99 of log writes within the window, in microseconds; 0 without any"},
		{name: "connections", is: aNumber, about: "open connections to the Redis port"},
		{name: "certificates", is: objects, of: certificateShape, about: "empty without TLS"},
		{name: "quotas", is: objects, of: quotaShape, about: "those that the user may see"},
	}}
	pointShape = &shape{"Point", "The cluster's activity in one step.", []property{
		pEndUnix,
		{name: "span_ms", is: aNumber, about: "time in which the counts were measured"},
		{name: "commands", is: aNumber, about: "commands in the log, renewals included"},
		{name: "grants", is: aNumber, about: "locks granted and Redis keys created"},
		{name: "queued", is: aNumber, about: "acquires that started to wait"},
		{name: "losses", is: aNumber, about: "holds lost by expiry, by force or with their session"},
		{name: "conflicts", is: aNumber, about: "attempts that found a lock held"},
		{name: "commits", is: aNumber, about: "log entries whose latency was measured"},
		{name: "commit_p50_us", is: aNumber, about: "median commit latency, in microseconds"},
		{name: "commit_p99_us", is: aNumber, about: "p99 commit latency, in microseconds"},
		pStateMemory,
	}}
	metricsShape = &shape{"Metrics", "Resources and recent activity.", []property{
		{name: "step_ms", is: aNumber, about: "distance between points"},
		pEndUnix,
		{name: "sessions", is: aNumber, about: "sessions of clients"},
		pMissingNodes,
		{name: "nodes", is: objects, of: resourcesShape, about: "the members that reported"},
		{name: "points", is: objects, of: pointShape,
			about: "oldest first; steps for which no member has data are omitted"},
	}}
)

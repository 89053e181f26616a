package rest

import (
	"net/http"

	"github.com/coordd/coordd/fsm/command"
)

// maxKeyBytes is the longest key of a pool in a URL: percent-encoded it is three times as long, and
// the server takes headers of 64 KiB.
const maxKeyBytes = 16 << 10

var (
	fPool = field{
		name: "name", in: inPath, least: 1, most: command.MaxShortNameBytes,
		about: "name of the pool",
	}
	fWorker     = field{name: "worker", in: inBody, required: true, least: 1, most: command.MaxWorkerBytes, about: "id of the worker"}
	fPartitions = field{name: "partitions", in: inBody, kind: number, option: "PARTITIONS", least: 1, most: command.MaxPoolPartitions,
		about: "number of partitions, 4096 by default; it cannot be changed later"}
	fPartition = field{
		name: "partition", in: inBody, kind: number, required: true,
		most: command.MaxPoolPartitions - 1, about: "number of the partition",
	}
	fPoolSettings = []field{
		{name: "zones", in: inBody, kind: choice, words: zoneWords(),
			about: "apart picks a partition's next owner in another zone, and even gives each zone " +
				"an equal share; ignored by default"},
		{name: "debounce_ms", in: inBody, kind: number, option: "DEBOUNCE", most: command.MaxDebounce,
			about: "delay between a join and the first move, in milliseconds; 1000 by default"},
		{name: "drain_ms", in: inBody, kind: number, option: "DRAIN", least: command.MinDrain,
			most:  command.MaxDrain,
			about: "how long a hand-over may take before it is overdue, in milliseconds; 30000 by default"},
		{name: "moves", in: inBody, kind: number, option: "MOVES", most: command.MaxPoolPartitions,
			about: "how many partitions are handed over at the same time; by default 0, which means " +
				"a sixteenth of them, but at least 32"},
		{
			name: "warmup_ms", in: inBody, kind: number, option: "WARMUP", most: command.MaxWarmup,
			about: "how long the next owner may prepare before a partition moves; by default 0, " +
				"which turns warm hand-overs off",
		},
		{
			name: "balance", in: inBody, kind: choice,
			words: map[string][]string{"count": {"BALANCE", "count"}, "load": {"BALANCE", "load"}},
			about: "whether workers get equal numbers of partitions (the default) or equal load",
		},
		{
			name: "report_ms", in: inBody, kind: number, option: "REPORT", most: command.MaxReport,
			leastIfSet: command.MinReport,
			about: "time between load reports, at least 100; by default 0, which means 10000 if " +
				"balance is load, and otherwise no reports",
		},
		{
			name: "tolerance", in: inBody, kind: number, option: "TOLERANCE", least: 1,
			most:  command.MaxTolerance,
			about: "by how many percent a worker's load may exceed its share; by default 10",
		},
	}
	fIncarnation = field{
		name: "incarnation", in: inQuery, pattern: idPattern,
		about: "the pool's incarnation, from an earlier response",
	}

	// These conditions keep a late request from changing what came after it.
	fDeletions = field{
		name: "deletions", in: inBody, kind: number, option: "DELETIONS", most: maxSafe, notNull: true,
		about: "create the pool only if the cluster has deleted this many pools; send 0, and after " +
			"a conflict the number in details.current",
	}
	fPoolVersion = field{
		name: "version", in: inQuery, kind: number, option: "VERSION", most: maxSafe,
		about: "the pool's version; if it has changed, the request fails with the code conflict",
	}
	fEpoch = field{
		name: "epoch", in: inBody, option: "EPOCH", pattern: `^[0-9]{1,19}-(0|[1-9][0-9]{0,8})$`,
		notNull: true,
		about:   "the worker's epoch; if it has joined again, the request fails with the code conflict",
	}
)

// zoneWords are the words of each rule for zones.
func zoneWords() map[string][]string {
	words := map[string][]string{}
	for _, rule := range command.PoolZoneRules {
		words[rule] = []string{"ZONES", rule}
	}
	return words
}

var poolAnswer = answer{status: http.StatusOK, shape: poolShape, says: "the pool"}

// poolRoutes are what operators and routers ask. Workers, which send a keepalive every few seconds and must hear at once what to hand over, use the native protocol.
var poolRoutes = []*route{
	{method: http.MethodGet, pattern: "/v1/pools", id: "listPools", command: "POOL.LIST", group: "pools",
		summary: "Lists the pools of partitions that workers share.", answer: answer{kind: listed, status: http.StatusOK, shape: poolListShape, list: "pools", says: "all pools"}},
	{method: http.MethodPut, pattern: "/v1/pools/{name}", id: "createPool", command: "POOL.CREATE", group: "pools",
		summary: "Creates a pool. Repeating the request has no effect; it fails if the pool " +
			"exists with other settings.",
		fields: append([]field{fPool, fPartitions, fDeletions}, fPoolSettings...), answer: poolAnswer},
	{method: http.MethodGet, pattern: "/v1/pools/{name}", id: "getPool", command: "POOL.INFO", group: "pools",
		summary: "Returns the settings of a pool, and its workers with their shares and loads.",
		fields:  []field{fPool},
		answer:  answer{status: http.StatusOK, shape: poolInfoShape, says: "the pool with its workers"}},
	{method: http.MethodDelete, pattern: "/v1/pools/{name}", id: "deletePool", command: "POOL.DELETE", group: "pools", operators: true,
		summary: "Deletes a pool that has no workers; for operators. It also succeeds if that " +
			"incarnation was already deleted.",
		fields: []field{fPool, required(fIncarnation), fPoolVersion},
		answer: answer{kind: nothing, status: http.StatusNoContent, says: "the pool is deleted"}},
	{method: http.MethodPost, pattern: "/v1/pools/{name}/alter", id: "alterPool", command: "POOL.ALTER", group: "pools", operators: true,
		summary: "Changes the settings that are given; for operators.", fields: append([]field{fPool}, fPoolSettings...), answer: poolAnswer},
	{method: http.MethodGet, pattern: "/v1/pools/{name}/table", id: "getPoolTable", command: "POOL.TABLE", group: "pools",
		summary: "Returns the owners of all partitions, or the changes since a version.",
		fields: []field{fPool,
			{name: "since", in: inQuery, kind: number, option: "SINCE", most: maxSafe,
				about: "version of the table that you have; needs incarnation"},
			{
				name: "incarnation", in: inQuery, option: "INCARNATION", pattern: idPattern,
				about: "incarnation of the table that you have",
			},
			{name: "block_ms", in: inQuery, kind: number, option: "BLOCK", most: maxBlock,
				about: "how long to wait for a change, in milliseconds"}},
		answer: answer{status: http.StatusOK, shape: poolTableShape, says: "the table, or what changed in it"}},
	{method: http.MethodGet, pattern: "/v1/pools/{name}/explain", id: "explainKey", command: "POOL.EXPLAIN", group: "pools",
		summary: "Returns the partition, owner and token of a key, and explains that assignment.",
		fields: []field{fPool, {
			name: "key", in: inQuery, required: true, most: maxKeyBytes, bounded: true,
			about: "the key",
		}},
		answer: answer{status: http.StatusOK, shape: explanationShape, says: "where the key is"}},
	{
		method: http.MethodGet, pattern: "/v1/pools/{name}/owner", id: "getKeyOwner",
		command: "POOL.OWNER", group: "pools",
		summary: "Returns the partition of a key, and its owner's ID, address and token.",
		fields: []field{fPool, {
			name: "key", in: inQuery, required: true, most: maxKeyBytes, bounded: true,
			about: "the key",
		}},
		answer: answer{status: http.StatusOK, shape: keyOwnerShape, says: "the key's owner"},
	},
	{method: http.MethodPost, pattern: "/v1/pools/{name}/pin", id: "pinPartition", command: "POOL.PIN", group: "pools", operators: true,
		summary: "Assigns a partition to a worker whenever that worker is a member; for operators.",
		fields: []field{fPool, fPartition,
			{name: "worker", in: inBody, required: true, most: command.MaxWorkerBytes,
				about: "id of the worker; empty removes the pin"}},
		answer: answer{kind: nothing, status: http.StatusNoContent, says: "the pin was changed"}},
	{
		method: http.MethodPost, pattern: "/v1/pools/{name}/park", id: "parkPartition",
		command: "POOL.PARK", group: "pools", operators: true,
		summary: "Drains a partition, and leaves it without an owner until it is resumed; for " +
			"operators. If it is parked already, the reason is replaced.",
		fields: []field{fPool, fPartition, fReason},
		answer: answer{kind: nothing, status: http.StatusNoContent, says: "the partition is parked"},
	},
	{
		method: http.MethodPost, pattern: "/v1/pools/{name}/resume", id: "resumePartition",
		command: "POOL.RESUME", group: "pools", operators: true,
		summary: "Lets a parked partition have an owner again, or clears a suspect; for operators.",
		fields:  []field{fPool, fPartition},
		answer:  answer{kind: nothing, status: http.StatusNoContent, says: "the partition is resumed"},
	},
	{method: http.MethodPost, pattern: "/v1/pools/{name}/evict", id: "evictWorker", command: "POOL.EVICT", group: "pools", operators: true,
		summary: "Tells a worker to hand over its partitions and leave; for operators. With now, " +
			"they are reassigned immediately, and only fencing tokens protect the data.",
		fields: []field{fPool, fWorker, fReason, fEpoch, fAtOnce},
		answer: answer{status: http.StatusOK, shape: evictedShape, says: "the result of the eviction"}},
}

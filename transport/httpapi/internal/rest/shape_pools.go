package rest

// Properties of pools and of who owns what in them.
var (
	pPool        = property{name: "name", about: "name of the pool"}
	pIncarnation = property{name: "incarnation",
		about: "ID of the pool; a pool that is deleted and created again has a new one"}
	pVersion    = property{name: "version", is: aNumber, about: "grows with every change of the pool"}
	pPartitions = property{name: "partitions", is: aNumber, about: "how many partitions it has"}
	pOwnerID    = property{name: "owner", about: "id of the worker that owns it, empty for none"}
	pZone       = property{name: "zone", about: "zone of the worker, empty for none"}
	pAddress    = property{name: "address", about: "the address that the worker advertises"}
	pWorkerID   = property{name: "worker", about: "id of the worker"}
	pDraining   = property{name: "draining", is: aNumber, about: "partitions being handed over"}
	pPartToken  = property{name: "token", is: aToken,
		about: "fencing token of the last grant of the partition, 0 when it was never granted"}
	pPartState = property{name: "state", is: aWord, words: []string{"free", "owned", "draining"},
		about: "draining: the owner is to hand it over"}
)

// Properties of warm-ups and load balancing.
var (
	pWarmup = property{name: "warmup_ms", is: aNumber, rare: true,
		about: "how long the next owner may prepare, 0 without warm hand-overs"}
	pBalance = property{name: "balance", rare: true, about: "count or load"}
	pReport  = property{name: "report_ms", is: aNumber, rare: true,
		about: "time between load reports, 0 for none"}
	pTolerance = property{name: "tolerance", is: aNumber, rare: true,
		about: "by how many percent a worker's load may exceed its share"}
	pPreparing = property{name: "preparing", is: aNumber, rare: true,
		about: "partitions whose next owner is preparing"}
	pWorkerLoad = property{name: "load", is: aNumber, rare: true,
		about: "reported load of its partitions, in units of work per minute"}
	pHottest = property{name: "hottest", is: objects, rare: true,
		about: "up to ten partitions by falling load; empty without reports",
		of: &shape{"HotPartition", "A partition with its reported load.", []property{
			pPartition, {name: "worker", about: "ID of its owner, empty for none"},
			{name: "load", is: aNumber, about: "units of work per minute"},
		}}}
	pNextOwners = property{name: "preparing", is: rowsOrNull, rare: true,
		about: "warm hand-overs that began after version from",
		of: &shape{"NextOwner", "A partition that a worker is asked to prepare.", []property{
			pPartition, pWorkerID,
		}}}
)

var pPartition = property{name: "partition", is: aNumber, about: "number of the partition"}

var keyOwnerShape = &shape{"KeyOwner", "The partition of a key, and its owner.", []property{
	{name: "pool", about: "name of the pool"}, pIncarnation, pVersion, pPartition, pOwnerID,
	pAddress, pPartToken, pPartState, pParked,
}}

var (
	poolProperties = join([]property{
		pPool, pIncarnation, pPartitions,
		{name: "zones", about: "ignored, apart or even"},
		{name: "debounce_ms", is: aNumber, about: "delay between a join and the first move"},
		{name: "drain_ms", is: aNumber, about: "how long a hand-over may take before it is overdue"},
		{name: "moves", is: aNumber, about: "how many partitions are handed over at the same time, 0 for automatic"},
		pVersion, pNow,
		{name: "rebalance_ms", is: aNumber, about: "cluster time of the next rebalance, 0 for none"},
		{name: "workers_total", is: aNumber, about: "how many workers it has"},
		{name: "owned", is: aNumber, about: "partitions that have an owner, draining ones included"}, pDraining,
		{name: "free", is: aNumber, about: "partitions without an owner"},
		{name: "waiting", is: aNumber, about: "partitions whose hand-over has not begun yet"},
		{name: "overdue", is: aNumber, about: "partitions that drain for longer than drain_ms"},
		pWarmup, pBalance, pReport, pTolerance, pPreparing}, poolFailureProperties)
	poolShape     = &shape{"Pool", "A pool of partitions that workers share.", poolProperties}
	poolListShape = &shape{"PoolList", "The pools.", []property{
		{name: "pools", is: objects, of: poolShape, about: "in no particular order"},
	}}
	workerShape = &shape{"Worker", "A member of a pool.", join([]property{
		pWorkerID, {name: "epoch", about: "ID of this membership"}, pSession, pZone,
		{name: "weight", is: aNumber, about: "its share in proportion to those of others"}, pAddress,
		{name: "state", about: "active, leaving or reserved"},
		{name: "until_ms", is: aNumber,
			about: "cluster time until which its partitions are reserved, 0 for none"},
		{name: "owned", is: aNumber, about: "partitions that it owns"}, pDraining,
		{name: "target", is: aNumber, about: "partitions that it should own"}, pSince,
		{name: "starting", is: aFlag, rare: true, about: "true until it has reported its start"},
		pPreparing, pWorkerLoad}, workerFailureProperties)}
	poolInfoShape = &shape{"PoolInfo", "A pool with its workers.", join(poolProperties, []property{
		{name: "workers", is: objects, of: workerShape, about: "in order of their ids"}, pHottest,
	}, poolFailureLists)}
	memberShape = &shape{"PoolMember", "A worker, as a router sees it.",
		[]property{pWorkerID, pZone, pAddress}}
	ownedShape = &shape{"Partition", "Who owns a partition.", []property{
		{name: "partition", is: aNumber, about: "its number"}, pOwnerID, pPartToken, pPartState,
	}}

	poolTableShape = &shape{"PoolTable", "The owners of a pool's partitions. A whole table lists " +
		"the partitions that were ever granted; all others are free with token 0.", []property{
		pPool, pIncarnation, pPartitions,
		{name: "from", is: aNumber, about: "the version to which the changes apply; 0 for a whole table"},
		pVersion,
		{name: "delta", is: aFlag, about: "whether it has only the changes since from"}, pNow,
		{name: "workers", is: rowsOrNull, of: memberShape, about: "all workers, or null if unchanged"},
		{name: "changes", is: rowsOrNull, of: ownedShape, about: "partitions"},
		{name: "parked", is: manyNumbers, rare: true,
			about: "all parked partitions, also in a delta; absent if there are none"},
		pNextOwners, pReport}}
	explanationShape = &shape{"Explanation", "Where a key is, and why.", []property{
		{name: "pool", about: "name of the pool"}, pIncarnation, pVersion,
		pPartition, pOwnerID, pAddress, pPartToken, pPartState, pParked,
		{name: "target", about: "id of the worker that should own it"},
		{name: "standbys", is: manyTexts, about: "the next owners, in order of preference"},
		{name: "text", about: "a human-readable explanation"}}}
	evictedShape = &shape{"Evicted", "What an eviction did.", []property{{name: "partitions", is: aNumber, about: "how many the worker owned"}, pVersion}}
)

package native

// poolCommands are the commands for worker pools.
var poolCommands = map[string]spec{
	"POOL.CREATE": {
		-2, roleUser, addsPoolState, fastWrite, poolName, parseCreatePool,
		"name [PARTITIONS n] [ZONES ignored|apart|even] [DEBOUNCE ms] [DRAIN ms] [MOVES n] [WARMUP " +
			"ms] [BALANCE count|load] [REPORT ms] [TOLERANCE percent] [DELETIONS n]",
		"Creates a pool of partitions for workers to share. The number of partitions cannot be " +
			"changed later. Repeating the command with the same settings has no effect. With " +
			"DELETIONS, it creates the pool only if the cluster has deleted that many pools.",
	},
	"POOL.ALTER": {
		-2, roleOperator, addsNothing, admin, poolName, onPool(AlterPool, "changed a pool"),
		"name [ZONES ignored|apart|even] [DEBOUNCE ms] [DRAIN ms] [MOVES n] [WARMUP ms] [BALANCE " +
			"count|load] [REPORT ms] [TOLERANCE percent]",
		"Changes the given settings of a pool; for operators.",
	},
	"POOL.DELETE": {
		-3, roleOperator, addsNothing, admin, poolName, parseDeletePool,
		"name incarnation [VERSION version]",
		"Deletes a pool that has no workers; for operators. With VERSION, it fails if the pool has " +
			"changed.",
	},
	"POOL.LIST": {
		1, roleReader, addsNothing, slowRead, noNames, withPoolTimes(parsePoolList),
		"",
		"Lists the pools.",
	},
	"POOL.INFO": {
		2, roleReader, addsNothing, slowRead, poolName, withPoolTimes(plain(PoolInfo)),
		"name",
		"Returns the settings of a pool, and its workers with their shares and loads.",
	},
	"POOL.EXPLAIN": {
		3, roleReader, addsNothing, slowRead, poolName, plain(ExplainKey),
		"name key",
		"Returns the partition, owner and token of a key, and explains that assignment.",
	},
	"POOL.OWNER": {
		3, roleReader, addsNothing, slowRead, poolName, parseOwner,
		"name key",
		"Returns the partition of a key, and its owner's ID, address and token.",
	},
	"POOL.PIN": {
		4, roleOperator, addsNothing, admin, poolName, parsePin,
		"name partition worker",
		"Assigns a partition to a worker whenever that worker is a member; for operators. An empty " +
			"worker ID removes the pin.",
	},
	"POOL.PARK": {
		5, roleOperator, addsNothing, admin, poolName, parsePark,
		"name partition REASON text",
		"Drains a partition, and leaves it without an owner until POOL.RESUME; for operators. If it " +
			"is parked already, the reason is replaced.",
	},
	"POOL.RESUME": {
		3, roleOperator, addsNothing, admin, poolName, parseResume,
		"name partition",
		"Lets a parked or delayed partition have an owner again; for operators.",
	},
	"POOL.EVICT": {
		-3, roleOperator, addsNothing, admin, poolName, parseEvict,
		"name worker REASON text [EPOCH epoch] [NOW]",
		"Tells a worker to hand over its partitions and leave; for operators. NOW reassigns them " +
			"immediately, and only fencing tokens protect the data. With EPOCH, it fails if the " +
			"worker has joined again.",
	},
	"POOL.JOIN": {
		-6, roleUser, addsPoolState, fastWrite, poolName, parseJoinPool,
		"name worker SESSION id secret [WEIGHT n] [ZONE zone] [ADDRESS address] [GRACE ms] " +
			"[TAKEOVER session secret] [STARTING|STARTED] [REQUEST n [LOW m]]",
		"Adds a worker to a pool for the life of a session. Repeating the command updates the " +
			"worker's options.",
	},
	"POOL.SYNC": {
		-6, roleUser, givesBack, fastWrite, poolName, parsePoolSync,
		"name worker SESSION id secret [BASIC] [REPORT n [STARTED] [LEAVING] [CRASHED] [UNHEALTHY " +
			"reason] [FAILING count] [RELEASED count partition token ...] [READY count partition " +
			"token ...] [LOAD count partition load ...]]",
		"Applies a worker's report, and returns its assignment. On RESP3, a push follows when that " +
			"changes.",
	},
	"POOL.LEAVE": {
		-6, roleUser, givesBack, fastWrite, poolName, plain(LeavePool),
		"name worker SESSION id secret [RESTART ms]",
		"Starts the hand-over of all partitions of a worker, which then leaves. With RESTART, the " +
			"worker has already stopped, and its partitions are reserved for that time.",
	},
	"POOL.ACK": {
		-8, roleUser, givesBack, fastWrite, poolName, plain(AcknowledgePartitions),
		"name worker SESSION id secret partition token [partition token ...]",
		"Releases partitions on which the worker has stopped working. A partition with an outdated " +
			"token is ignored.",
	},
	"POOL.READY": {
		-8, roleUser, givesBack, fastWrite, poolName, plain(readyPartitions),
		"name worker SESSION id secret partition token [partition token ...]",
		"Reports that the next owner has prepared partitions, so that their hand-over can begin.",
	},
	"POOL.REPORT": {
		-8, roleUser, addsNothing, fastWrite, poolName, plain(reportLoads),
		"name worker SESSION id secret partition load [partition load ...]",
		"Reports the load of partitions that the worker owns, in units of work per minute.",
	},
	"POOL.ASSIGNMENT": {
		6, roleReader, addsNothing, slowRead, poolName, plain(Assignment),
		"name worker SESSION id secret",
		"Returns a worker's partitions with their tokens, and those that it must hand over.",
	},
	"POOL.TABLE": {
		-2, roleReader, addsNothing, blockingRead, poolName, parsePoolTable,
		"name [SINCE version INCARNATION incarnation] [BLOCK ms]",
		"Returns the owners of all partitions, or the changes since a version. BLOCK waits for a " +
			"change.",
	},
	"POOL.WATCH": {
		-2, roleReader, addsNothing, slowRead, poolName, nil,
		"name [SINCE version INCARNATION incarnation]",
		"Returns the owners of the partitions like POOL.TABLE, and then pushes each change. It " +
			"needs RESP3.",
	},
	"POOL.UNWATCH": {
		2, roleReader, addsNothing, slowRead, poolName, nil,
		"name",
		"Ends the pushes of POOL.WATCH.",
	},
}

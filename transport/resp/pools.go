package resp

func poolRows() []*row {
	const administers, reads, writes = "admin noscript", "readonly noscript", "noscript fast"
	const blocks = reads + " blocking"
	categories := map[string]string{
		administers: "@admin @slow @dangerous",
		reads:       "@read @slow",
		blocks:      "@read @slow @blocking",
		writes:      "@fast @write",
	}
	of := func(name string, arity int, flags, usage, summary string) *row {
		return nativeRow(row{
			name: name, arity: arity, flags: flags, categories: categories[flags], group: "coordd",
			usage: usage, summary: summary,
		})
	}
	const policy = " [WARMUP ms] [BALANCE count|load] [REPORT ms] [TOLERANCE percent]"
	watch := of("pool.watch", -2, reads, "name [SINCE version INCARNATION incarnation]",
		"Returns the owners of the partitions like POOL.TABLE, and then pushes each change. It "+
			"needs RESP3.")
	watch.handle = (*connection).watchPool
	unwatch := of("pool.unwatch", 2, reads, "name", "Ends the pushes of POOL.WATCH.")
	unwatch.handle = (*connection).unwatchPool
	return []*row{
		of("pool.create", -2, writes,
			"name [PARTITIONS n] [ZONES ignored|apart|even] [DEBOUNCE ms] [DRAIN ms] [MOVES n]"+policy,
			"Creates a pool of partitions for workers to share. The number of partitions cannot "+
				"be changed later. Repeating the command with the same settings has no effect."),
		of("pool.alter", -2, administers,
			"name [ZONES ignored|apart|even] [DEBOUNCE ms] [DRAIN ms] [MOVES n]"+policy,
			"Changes the given settings of a pool; for operators."),
		of("pool.delete", 3, administers, "name incarnation",
			"Deletes a pool that has no workers; for operators."),
		of("pool.list", 1, reads, "", "Lists the pools."),
		of("pool.info", 2, reads, "name",
			"Returns the settings of a pool, and its workers with their shares and loads."),
		of("pool.explain", 3, reads, "name key",
			"Returns the partition, owner and token of a key, and explains that assignment."),
		of("pool.owner", 3, reads, "name key",
			"Returns the partition of a key, and its owner's ID, address and token."),
		of("pool.pin", 4, administers, "name partition worker",
			"Assigns a partition to a worker whenever that worker is a member; for operators. An "+
				"empty worker ID removes the pin."),
		of("pool.evict", -3, administers, "name worker REASON text [NOW]",
			"Tells a worker to hand over its partitions and leave; for operators. NOW reassigns "+
				"them immediately, and only fencing tokens protect the data."),
		of("pool.join", -6, writes,
			"name worker SESSION id secret [WEIGHT n] [ZONE zone] [ADDRESS address] [GRACE ms] "+
				"[TAKEOVER session secret]",
			"Adds a worker to a pool for the life of a session. Repeating the command updates "+
				"the worker's options."),
		of("pool.leave", -6, writes, "name worker SESSION id secret [RESTART ms]",
			"Starts the hand-over of all partitions of a worker, which then leaves. With RESTART, "+
				"the worker has already stopped, and its partitions are reserved for that time."),
		of("pool.ack", -8, writes,
			"name worker SESSION id secret partition token [partition token ...]",
			"Releases partitions on which the worker has stopped working. A partition with an "+
				"outdated token is ignored."),
		of("pool.ready", -8, writes,
			"name worker SESSION id secret partition token [partition token ...]",
			"Reports that the next owner has prepared partitions, so that their hand-over can begin."),
		of("pool.report", -8, writes,
			"name worker SESSION id secret partition load [partition load ...]",
			"Reports the load of partitions that the worker owns, in units of work per minute."),
		of("pool.assignment", 6, reads, "name worker SESSION id secret",
			"Returns a worker's partitions with their tokens, and those that it must hand over."),
		of("pool.table", -2, blocks,
			"name [SINCE version INCARNATION incarnation] [BLOCK ms]",
			"Returns the owners of all partitions, or the changes since a version. BLOCK waits "+
				"for a change."),
		watch, unwatch,
	}
}

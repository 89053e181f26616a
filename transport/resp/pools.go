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
		"Tells who owns what, and pushes what changes from then on.")
	watch.handle = (*connection).watchPool
	unwatch := of("pool.unwatch", 2, reads, "name", "Ends a watch.")
	unwatch.handle = (*connection).unwatchPool
	return []*row{
		of("pool.create", -2, writes,
			"name [PARTITIONS n] [ZONES ignored|apart|even] [DEBOUNCE ms] [DRAIN ms] [MOVES n]"+policy,
			"Makes a pool of partitions for workers to share; how many never changes. "+
				"The same again changes nothing."),
		of("pool.alter", -2, administers,
			"name [ZONES ignored|apart|even] [DEBOUNCE ms] [DRAIN ms] [MOVES n]"+policy,
			"Changes settings of a pool; for operators."),
		of("pool.delete", 3, administers, "name incarnation",
			"Removes a pool that has no workers; for operators."),
		of("pool.list", 1, reads, "", "Lists the pools."),
		of("pool.info", 2, reads, "name",
			"Tells a pool, its workers and how its partitions are shared out."),
		of("pool.explain", 3, reads, "name key", "Tells who owns a key, with which token, and why."),
		of("pool.owner", 3, reads, "name key",
			"Returns the partition of a key, and its owner's ID, address and token."),
		of("pool.pin", 4, administers, "name partition worker",
			"Makes a partition a worker's whenever it is there; an empty worker takes that back; "+
				"for operators."),
		of("pool.evict", -3, administers, "name worker REASON text [NOW]",
			"Makes a worker hand over and leave; NOW gives its partitions on at once, and only "+
				"tokens protect; for operators."),
		of("pool.join", -6, writes,
			"name worker SESSION id secret [WEIGHT n] [ZONE zone] [ADDRESS address] [GRACE ms] "+
				"[TAKEOVER session secret]",
			"Makes a session a worker of a pool, for as long as it lives. The same again changes "+
				"what it says about itself."),
		of("pool.leave", -6, writes, "name worker SESSION id secret [RESTART ms]",
			"Begins to hand over what a worker owns; RESTART, for one that has stopped all work, "+
				"keeps its place for so long."),
		of("pool.ack", -8, writes,
			"name worker SESSION id secret partition token [partition token ...]",
			"Gives partitions back on which work has stopped; each counts only under the token "+
				"with which the worker owns it."),
		of("pool.ready", -8, writes,
			"name worker SESSION id secret partition token [partition token ...]",
			"Reports that the next owner has prepared partitions, so that their hand-over can begin."),
		of("pool.report", -8, writes,
			"name worker SESSION id secret partition load [partition load ...]",
			"Reports the load of partitions that the worker owns, in units of work per minute."),
		of("pool.assignment", 6, reads, "name worker SESSION id secret",
			"Tells a worker what it owns, with which tokens, and what of it to hand over."),
		of("pool.table", -2, blocks,
			"name [SINCE version INCARNATION incarnation] [BLOCK ms]",
			"Tells who owns what, or what has changed since a version; BLOCK waits until something "+
				"has."),
		watch, unwatch,
	}
}

package resp

func sessionRows() []*row {
	const writes, reads, administers = "noscript fast", "readonly noscript", "admin write noscript"
	categories := map[string]string{
		writes:      "@fast @write",
		reads:       "@read @fast",
		administers: "@admin @write @slow @dangerous",
	}
	one := func(name string, arity int, flags, usage, summary string) *row {
		return nativeRow(row{
			name: "session." + name, arity: arity, flags: flags, categories: categories[flags],
			group: "session", usage: usage, summary: summary,
		})
	}
	return []*row{
		one("open", -1, writes,
			"[PX ms] [EARLY ms] [NAME name] [META metadata]",
			"Opens a session, and returns its ID, secret, TTL and deadline. The session expires if it "+
				"is not renewed within the TTL. With EARLY, it may expire after that shorter time if "+
				"gossip reports its client as dead."),
		one("renew", -3, writes,
			"id secret [ACK waiter ...]",
			"Renews a session with all its locks, and returns the lost locks that are not yet "+
				"acknowledged. A connection that sends this command can wait for locks only with ASYNC."),
		one("close", 3, writes, "id secret", "Closes a session and releases all its locks."),
		one("list", -1, reads,
			"[CURSOR cursor] [COUNT n] [MATCH glob] [ALL] [ORIGINS]",
			"Lists the sessions whose client names match a pattern. ALL includes the sessions of nodes, "+
				"and ORIGINS adds the user and address of each."),
		one("info", -2, reads, "id [ORIGINS]", "Returns the locks that a session holds and waits for."),
		one("kill", -4, administers,
			"id REASON text [NOW]",
			"Stops a session from being renewed, so that it expires at its deadline; for operators. "+
				"NOW ends it immediately, and only fencing tokens protect the data."),
	}
}

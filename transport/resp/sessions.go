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
			"Opens a session and answers its id, its secret, its time to live and its deadline. "+
				"It ends when SESSION.RENEW stays away for so long; with EARLY already when it "+
				"stays away for that time and the leader has a reason to doubt its client, such "+
				"as the gossip."),
		one("renew", -3, writes,
			"id secret [ACK waiter ...]",
			"Extends a session, and with it all it holds; answers the losses that its client "+
				"has not acknowledged. A connection that sends this waits for locks with ASYNC "+
				"only."),
		one("close", 3, writes, "id secret", "Ends a session and releases all it holds."),
		one("list", -1, reads,
			"[CURSOR cursor] [COUNT n] [MATCH glob] [ALL] [ORIGINS]",
			"Lists the sessions whose client names match; ALL lists those of nodes too. ORIGINS "+
				"adds the user and address of each."),
		one("info", -2, reads, "id [ORIGINS]", "Tells what a session holds and waits for."),
		one("kill", -4, administers,
			"id REASON text [NOW]",
			"Ends a session; for operators. It is renewed no more and ends at the deadline that "+
				"it has, or with NOW at once, which leaves only the tokens as protection."),
	}
}

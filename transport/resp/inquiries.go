package resp

// Looking at locks, checking holds, and what operators do to them.
func inquiryRows() []*row {
	reads := func(name string, arity int, keyed bool, usage, summary string) *row {
		r := nativeRow(row{
			name: name, arity: arity, flags: "readonly noscript", categories: "@read @fast",
			group: "lock", usage: usage, summary: summary,
		})
		if keyed {
			r.firstKey, r.lastKey, r.keyStep = 1, 1, 1
		}
		return r
	}
	check := reads("fence.check", -3, true,
		"name hold [name hold ...]",
		"Tells, for each hold and all at one moment, whether it is the present one: by its "+
			"token, a permit by its waiter id.")
	check.lastKey, check.keyStep = -1, 2
	force := reads("lock.force", -4, true,
		"name REASON text [WAITER waiter] [NOW]",
		"Ends every hold of a name, or one; for operators. The next grant waits for the "+
			"holders' acknowledgement or last deadline, unless NOW leaves only the tokens as "+
			"protection.")
	force.flags, force.categories = "admin write noscript", "@admin @write @slow @dangerous"
	top := reads("lock.top", -1, false,
		"[BY order] [DESC] [KIND kind] [CONTENDED] [MATCH glob] [CURSOR cursor] [COUNT n]",
		"Lists locks and Redis keys, ordered by since (the default), deadline, name, kind, queued, "+
			"conflicts or contention. It visits all names.")
	top.categories = "@read @slow"
	return []*row{
		check, force,
		reads("lock.info", 2, true, "name",
			"Tells who holds a name, who waits for it, and until when it is reserved."),
		reads("lock.list", -1, false,
			"[CURSOR cursor] [COUNT n] [MATCH glob] [ALL]",
			"Lists the names that are held natively, reserved or waited for; ALL lists those "+
				"with Redis values too."),
		reads("lock.inspect", 2, true, "name",
			"Returns LOCK.INFO with the content of a Redis key, and the client, user and address of "+
				"each holder and waiter."),
		top,
		reads("lock.history", -2, true,
			"name [COUNT n]",
			"Lists the last holders of a name: token, owner, how long they waited and held it, "+
				"and why that ended."),
	}
}

package resp

// An election is a lock of its name, so these commands are those of locks in other words.
func electionRows() []*row {
	const flags, categories, group = "noscript fast", "@fast @write", "election"
	one := func(name string, arity int, more, usage, summary string) *row {
		return nativeRow(row{
			name: name, arity: arity, flags: flags + more, categories: categories, group: group,
			firstKey: 1, lastKey: 1, keyStep: 1, usage: usage, summary: summary,
		})
	}
	reads := func(name, usage, summary string) *row {
		r := one(name, 2, "", usage, summary)
		r.flags, r.categories = "readonly noscript", "@read @fast"
		return r
	}
	return []*row{
		one("election.campaign", -2,
			" blocking",
			"name [VALUE text] "+sessionOptions,
			"Becomes the leader of an election, or joins its queue. OWNER names the candidate, and "+
				"VALUE is published while it leads."),
		one("election.proclaim", -5, "",
			"name hold VALUE text SESSION id secret [OWNER owner] [REQUEST n [LOW m]]",
			"Changes the value that the leader publishes."),
		reads("election.leader", "name", "Returns the current leader, or nil if there is none."),
		reads("election.candidates", "name", "Lists the waiting candidates in queue order."),
		one("election.resign", -3, "",
			"name hold SESSION id secret [OWNER owner] [REQUEST n [LOW m]]",
			"Gives up leadership, so that the next candidate leads."),
		one("election.transfer", -5, "",
			"name hold TO candidate SESSION id secret [OWNER owner] [REQUEST n [LOW m]]",
			"Transfers leadership to a waiting candidate, given by its waiter ID or owner."),
	}
}

package rule

// Case is a way in which a lock service breaks its guarantees (S), or an invariant of worker
// pools (I).
type Case struct {
	ID, Says string
}

// Cases lists them all. Tests are named after them, and rules stand against them.
var Cases = []Case{
	{"S1", "An emptied machine at a dead voter's address votes as that voter."},
	{"S2", "An entry commits in another term than the one that stamped it."},
	{"S3", "Two sessions that one log entry opens get the same ID."},
	{"S4", "A holder counts its lease from an answer instead of the request."},
	{"S5", "A live session does not notice that a lock was taken from it."},
	{"S6", "After a restore, tokens start below those that were given before."},
	{"S7", "One log entry grants a name twice, with one token."},
	{"S8", "A former holder reads its successor's token."},
	{"S9", "A new leader's clock does not continue from the committed time."},
	{"S10", "Replicas differ because their builds read an entry differently."},
	{"S11", "A Redis command changes a native lock, or the reverse."},
	{"S12", "Two goroutines of one session hold a lock at once."},
	{"S13", "Leases end in a time in which no client could renew them."},
	{"S14", "Nodes that cannot reach each other depose each other for ever."},
	{"S15", "A read judges expiry by a time that is not committed."},
	{"S16", "A read misses a write that was acknowledged."},
	{"S17", "A request that is sent again takes effect twice."},
	{"S18", "A Redis key gets a new owner without a new token, or the reverse."},
	{"S19", "A guard refuses a live holder of a permit, by the token of another."},
	{"S20", "A token in a row does not protect a decision that rests on other rows."},
	{"S21", "A crash between two writes leaves a vote that was never given, or an unusable log."},
	{"S22", "Two clusters are founded under one name."},
	{"S23", "A grant that no client waits for is held for ever."},
	{"S24", "A dead waiter gets a lock, or a newcomer overtakes the queue."},
	{"S25", "A removed node goes on, or a node votes before it has the log."},
	{"S26", "A leader whose disk hangs keeps leading."},
	{"S27", "A wrong wall clock moves a deadline."},
	{"S28", "Gossip, a late request or an old table decides who owns a partition."},
	{"S29", "A keepalive waits behind other requests until its session is over."},
	{"S30", "A deadline passes, and no entry commits it."},
	{"S31", "A command runs on after its lock was granted to another."},
	{"S32", "Documents contradict each other. No rule in the code."},
	{"S33", "The cluster's clock runs fast, and no node notices. Not built."},
	{"S34", "A whole data directory is put back from an old copy."},
	{"S35", "A policy that caps keys without a TTL ends a live holder's lock. Not built."},
	{"S36", "Replicas differ, and no node notices."},
	{"S37", "What an ended session held counts as held until it is cleaned up."},
	{"S38", "A minimum hold time ends with its holder's process."},

	{"I1", "The same log gives the same table on every platform."},
	{"I2", "A change of members moves as few partitions as possible."},
	{"I3", "Every worker has its share."},
	{"I4", "A partition has at most one owner at each log index."},
	{"I5", "The tokens of a partition rise for ever."},
	{"I6", "Every partition reaches its target, and free ones do not wait."},
	{"I7", "A command that comes twice changes nothing the second time."},
	{"I8", "Only a free partition is granted."},
	{"I9", "A restart under the same ID moves nothing."},
	{"I10", "A table and the changes since give the present table."},
	{"I11", "Of a renewal and an expiry at the same time, exactly one wins."},
	{"I12", "A router with an old table never has work done by a wrong worker."},
	{"I13", "Extreme sizes and wrong input are handled."},
}

package check

import "slices"

// All returns all checkers.
func All() []Checker { return slices.Clone(checkers) }

var checkers = []Checker{
	{
		Name: "linearizable", Check: linearizable,
		About: "every answer fits one order of all operations on its name (porcupine)",
	},
	{
		Name: "exclusion-log", NeedsLog: true, Check: exclusionInLog,
		About: "in the committed log no lock has two holders, and tokens always increase",
	},
	{
		Name: "exclusion-holders", Check: exclusionOfHolders,
		About: "no two clients hold a lock at the same time while each may rely on it",
	},
	{
		Name: "live-contexts", NeedsLog: true, Check: liveContexts,
		About: "no client relies on a hold that the log has ended, unless an operator ended it",
	},
	{
		Name: "clock-jumps", Always: true, Check: clockJumps,
		About: "a holder stops relying on its lock when its clock jumps past the deadline, as after " +
			"a suspend",
	},
	{
		Name: "tokens", Check: tokens,
		About: "each grant of a lock has a larger token than the one before, and no token is issued " +
			"twice",
	},
	{
		Name: "durable-grants", NeedsLog: true, Check: durableGrants,
		About: "every grant that a client received is in the log, for that client",
	},
	{
		Name: "fifo", NeedsLog: true, Check: fifo,
		About: "waiters are granted in queue order, and no acquire overtakes the queue",
	},
	{
		Name: "refusals", NeedsLog: true, Check: refusals,
		About: "every refusal has a cause, and every refusal that a client received is in the log",
	},
	{
		Name: "waits", NeedsLog: true, Check: waits,
		About: "the first waiter is granted and notified as soon as the lock is free, and nothing " +
			"outlives its deadline",
	},
	{
		Name: "later-releases", NeedsLog: true, Check: laterReleases,
		About: "a release that does not wait frees its lock while the session lives, and does not " +
			"make the session's next acquire fail",
	},
	{
		Name: "expiry", Check: expiry,
		About: "no lease ends earlier than its time to live after the request that " +
			"extended it last was sent",
	},
	{
		Name: "overdue", NeedsLog: true, Check: overdue,
		About: "no lease outlives its time to live by more than the time in which nothing " +
			"was committed, and half a second for each new leader",
	},
	{
		Name: "exactly-once", NeedsLog: true, Check: exactlyOnce,
		About: "no increment and no grant has more than one effect, and none that was " +
			"acknowledged is missing",
	},
	{
		Name: "numbered", NeedsLog: true, Check: numbered,
		About: "a request that is retried with the same number has one effect and one reply",
	},
	{
		Name: "together", NeedsLog: true, Check: together,
		About: "a set of locks is granted and ends as one",
	},
	{
		Name: "elections", Check: elections,
		About: "clients see leaders in order, each with its latest value",
	},
	{
		Name: "forced", NeedsLog: true, Check: forced,
		About: "every forced release was requested, and every acknowledged one happened",
	},
	{
		Name: "jobs", Check: scheduledJobs,
		About: "no run of a job is repeated unless its runner died or lost its lock, and no call " +
			"is skipped without a success",
	},
	{
		Name: "fenced-register", Check: fenced,
		About: "a register that checks tokens loses no update",
	},
	{
		Name: "at-most-one-owner", NeedsLog: true, Check: atMostOneOwner,
		About: "in the committed log each owner of a partition follows the end of the previous one, " +
			"with a larger token, and no other worker was assigned it or wrote",
	},
	{
		Name: "pool-workers", Check: poolWorkers,
		About: "no two workers rely on one partition at the same time, by the shared clock, and its " +
			"tokens increase",
	},
	{
		Name: "pool-writes", Check: poolWrites,
		About: "a partition's store accepts no write with a smaller token than an earlier one, and " +
			"loses no update",
	},
	{
		Name: "pool-routes", NeedsLog: true, Check: poolRoutes,
		About: "a router's table matches the log at its version, and its version never decreases",
	},
	{
		Name: "pool-orphans", Check: poolOrphans,
		About: "after the last fault each partition has an owner that writes",
	},
	{
		Name: "pool-shares", NeedsLog: true, Check: poolShares,
		About: "in a stable pool each partition has an owner and each worker a share, and a worker " +
			"that restarts in time keeps its partitions",
	},
	{
		Name: "queue-clients", Check: queueClients,
		About: "no element is delivered twice, a connected subscriber misses no message, and no " +
			"client keeps waiting at a node that has lost the cluster",
	},
	{
		Name: "queue-log", NeedsLog: true, Check: queueLog,
		About: "blocking pops are served in order, and an element is lost only with the connection " +
			"that it was sent to",
	},
	{
		Name: "availability", Always: true, Check: availability,
		About: "while a majority is healthy, a client behind a TCP load balancer that renews a 30 s " +
			"lock every 10 s keeps it; needs --hold 35s",
	},
	{
		Name: "default-holders", Always: true, Check: defaultHolders,
		About: "while a majority is healthy, clients with default settings keep their locks and get " +
			"new ones, and the locks that they release or abandon become free",
	},
	{
		Name: "recovery", Always: true, Check: recovery,
		About: "soon after each fault, writes resume and the fleet is back; no lock is held for a " +
			"client that got no reply from a running node; needs --fleet",
	},
	{
		Name: "agreement", Always: true, NeedsLog: true, Check: agreement,
		About: "nodes that applied the same entries have the same state",
	},
	{
		Name: "one-cluster", Always: true, NeedsLog: true, Check: oneCluster,
		About: "the disks of all instances, also of those that have ended, have one cluster ID and " +
			"one log; needs the nemeses voters-*",
	},
	{
		Name: "liveness", Always: true, Check: liveness,
		About: "the cluster makes progress after the last fault",
	},
	{
		Name: "node-logs", Always: true, NeedsLog: true, Check: NodeLogs,
		About: "no node crashed, had a data race or detected divergence",
	},
}

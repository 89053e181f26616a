package workload

import "slices"

// All lists the workloads in display order.
var All = []Workload{
	{
		Name: "lock", Actors: 3, Act: lockActor,
		About:    "native locks in sessions: try, hold, release with and without waiting",
		Checkers: holdCheckers("linearizable", "refusals", "later-releases"),
	},
	{
		Name: "keepers", Actors: 2, Act: keeperActor,
		About:    "native locks that are held for longer than a time to live, kept by renewals",
		Checkers: holdCheckers("linearizable", "refusals"),
	},
	{
		Name: "leases", Actors: 2, Act: leaseActor,
		About: "native locks without a session, renewed and released by token, " +
			"sometimes twice",
		Checkers: holdCheckers("linearizable", "refusals"),
	},
	{
		Name: "fenced-register", Actors: 3, Act: fencedActor,
		About: "read, think, write to a register outside of the cluster, under a lock, with " +
			"and without checking its token",
		Checkers: holdCheckers("linearizable", "refusals", "fenced-register"),
	},
	{
		Name: "expiry", Actors: 3, Act: expiryActor,
		About: "leases that are no longer renewed: how soon, and how late, another gets the " +
			"lock",
		Checkers: []string{"exclusion-log", "expiry", "overdue", "refusals"},
	},
	{
		Name: "redis", Actors: 3, Act: redisActor,
		About: "SET NX PX, FENCE, GET and compare-and-delete by script, as Redis lock " +
			"libraries do",
		Checkers: holdCheckers("linearizable", "refusals", "exactly-once"),
	},
	{
		Name: "http", Actors: 3, Act: httpActor,
		About: "locks over the HTTP API, tried and waited for, in sessions that the program " +
			"keeps itself",
		Checkers: holdCheckers("linearizable", "refusals", "waits", "fifo"),
	},
	{
		Name: "waiters", Actors: 3, Act: waitersActor,
		About:    "locks that many wait for, first in, first out",
		Checkers: holdCheckers("linearizable", "waits", "fifo"),
	},
	{
		Name: "shared", Actors: 2, Act: sharedActor,
		About:    "locks that readers have together and writers alone, tried and waited for",
		Checkers: holdCheckers("refusals", "waits", "fifo"),
	},
	{
		Name: "semaphore", Actors: 2, Act: semaphoreActor,
		About:    "one to all of three permits, tried and waited for",
		Checkers: holdCheckers("refusals", "waits", "fifo"),
	},
	{
		Name: "multi", Actors: 2, Act: multiActor,
		About:    "several locks together, all or none, mixed with the same locks singly",
		Checkers: holdCheckers("refusals", "waits", "fifo", "together"),
	},
	{
		Name: "election", Actors: 3, Act: electionActor,
		About:    "campaign, proclaim, query and observe the leader, hand over, resign",
		Checkers: holdCheckers("linearizable", "waits", "fifo", "elections"),
	},
	{
		Name: "options", Actors: 3, Act: optionsActor,
		About: "every kind of session lock, leases, Election.Run and transfers, with random " +
			"options, deadlines, cancellations and retries",
		Checkers: holdCheckers("live-contexts", "refusals", "waits", "fifo"),
	},
	{
		Name: "locker", Actors: 1, Act: lockerActor,
		About:    "callers that share one Locker of the Go client, which replaces its own session",
		Checkers: holdCheckers("live-contexts", "waits", "fifo"),
	},
	{
		Name: Jobs, Actors: 1, Act: jobsActor, Separate: true,
		About:    "scheduled jobs with ticks and periods, whose calls wait, fail and come late",
		Checkers: []string{"exclusion-log", "jobs"},
	},
	{
		Name: "exactly-once", Actors: 2, Act: onceActor,
		About:    "numbered acquires that are retried immediately and after they ended",
		Checkers: []string{"exclusion-log", "numbered"},
	},
	{
		Name: "admin", Actors: 2, Act: adminActor,
		About: "locks that operators take from their holders, and sessions that they end, " +
			"at a low rate",
		Checkers: holdCheckers("linearizable", "refusals", "forced"),
	},
	{
		Name: "pool", Actors: 3, Act: poolActor,
		About: "workers join a pool, write under the tokens of their partitions, leave, " +
			"restart and come back; routers look owners up",
		Checkers: []string{
			"at-most-one-owner", "pool-workers", "pool-writes", "pool-routes", "pool-orphans",
			"pool-shares",
		},
	},
	{
		Name: "queues", Actors: 4, Act: queueActor,
		About:    "RPUSH and BLPOP on one list, PUBLISH and SUBSCRIBE on one channel",
		Checkers: []string{"queue-clients", "queue-log"},
	},
	{
		Name: "counter", Actors: 2, Act: counterActor,
		About:    "INCR: each at most once, and none that was acknowledged is missing",
		Checkers: []string{"exclusion-log", "linearizable", "exactly-once"},
	},
	{
		Name: "register", Actors: 3, Act: registerActor,
		About:    "SET, GET and SET IFEQ: every answer fits one order of all",
		Checkers: []string{"exclusion-log", "linearizable"},
	},
}

// holdCheckers returns the checkers that apply to every kind of hold, followed by more.
func holdCheckers(more ...string) []string {
	return slices.Concat(
		[]string{"exclusion-log", "exclusion-holders", "tokens", "durable-grants"}, more,
	)
}

package grants

import "github.com/coordd/coordd/internal/testkit/committed"

// Event is an effect of an entry.
type Event = committed.Event

// PoolChange is a change to a pool's table.
type PoolChange = committed.PoolChange

// Assignment is the owner of a partition.
type Assignment = committed.Assignment

// Entry is a committed and applied log entry.
type Entry struct {
	Index uint64
	// NowMS is the replicated time at which the entry was applied.
	NowMS int64
	// Commands must be complete, because an acquire's ID includes its index in the entry.
	Commands []Command
	Events   []Event
	Pools    []PoolChange
}

// Command holds the fields of a command that the judge needs.
type Command struct {
	// Kind is the command's name in the log. For a numbered command it is that of the inner command.
	Kind string
	// Requests are the deduplication keys of the command: a session and a request number each.
	Requests []string

	Names          []string
	Mode           string // empty for an exclusive lock on one name
	Permits, Limit int
	Session, Owner string
	// Bound is the session whose end cancels the wait, if any.
	Bound string
	// IfAbsent is set for a Redis SET NX.
	IfAbsent bool
	// Delay and AtLeast determine how long, in ms, the names may stay reserved after a hold.
	Delay, AtLeast int64
	// OutagesMS is the total of all outages.
	OutagesMS int64
	// Candidate is the acquire to which a leader transfers leadership.
	Candidate string

	// The arguments of a pool command.
	Pool, Worker string
	Partitions   int
	Debounce     int64
	Warmup       int64
	Grace        int64
	Weight       int
	Partition    int
	// Report is the number of the worker's report that the command belongs to, or 0.
	Report    int64
	Unhealthy bool

	Reply Reply
}

// Reply holds the fields of a reply that the judge needs.
type Reply struct {
	// Again reports that the command was deferred to a later entry.
	Again bool
	// Error is the first word of an error.
	Error string
	// Nil reports a nil reply.
	Nil bool
	// Number is the value of an integer reply.
	Number int64
	// Waiter is the ID of the acquire.
	Waiter string
	// DeadlineMS is when the session or lease expires.
	DeadlineMS int64
	// Report is the number of the report that the cluster has stored for a worker.
	Report int64
}

// The command kinds that the judge checks.
const (
	holdAcquire  = "hold_acquire"
	lockAcquire  = "lock_acquire"
	holdRenew    = "hold_renew"
	lockRenew    = "lock_renew"
	holdCancel   = "hold_cancel"
	holdAbandon  = "hold_abandon"
	ownedAcquire = "hold_acquire_owned"
	lockCancel   = "lock_cancel"
	transfer     = "election_transfer"
	set          = "set"
	expire       = "expire"
	sessionOpen  = "session_open"
	sessionEarly = "session_open_early"
	sessionKeep  = "session_keepalive"
	sessionRenew = "session_renew"
	poolCreate   = "pool_create"
	poolReport   = "pool_report"
	poolPolicy   = "pool_create_with_policy"
	poolAlter    = "pool_alter"
	poolJoin     = "pool_join"
	poolStarting = "pool_join_starting"
	poolStarted  = "pool_started"
	poolLeave    = "pool_leave"
	poolPin      = "pool_pin"

	poolCondition = "pool_condition"
	poolPark      = "pool_park"
	poolResume    = "pool_resume"
	poolResumeBy  = "pool_resume_by"
)

func (c *Command) resumes() bool { return c.Kind == poolResume || c.Kind == poolResumeBy }

func (c *Command) acquires() bool {
	return c.Kind == holdAcquire || c.Kind == lockAcquire || c.Kind == ownedAcquire
}

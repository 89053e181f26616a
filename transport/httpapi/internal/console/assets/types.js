// The parts of the HTTP API's responses that the console uses. /openapi.json describes them fully.

/**
 * @typedef {object} Origin the connection through which a lock was taken
 * @property {string} name
 * @property {string} library
 * @property {string} user
 * @property {string} address
 * @property {string} node_id
 * @property {boolean} renewed
 */

/**
 * @typedef {object} TopLock a row of /v1/top
 * @property {string} name
 * @property {string} kind
 * @property {string} token
 * @property {number} since_ms
 * @property {number} deadline_ms
 * @property {number} queued
 * @property {number} conflicts
 * @property {number} holders_total
 * @property {string} holder
 * @property {string} session
 * @property {string} owner
 * @property {number} [since_unix_ms]
 * @property {Origin} [origin]
 */

/**
 * @typedef {object} TopPage
 * @property {string[]} other_databases
 * @property {string} cursor
 * @property {number} now_ms
 * @property {number} total
 * @property {number} queued
 * @property {TopLock[]} locks
 */

/**
 * @typedef {object} Party a holder or waiter of a native lock
 * @property {string} waiter
 * @property {string} session
 * @property {string} client
 * @property {string} owner
 * @property {string} meta
 * @property {string} mode
 * @property {string} [kept] why the lock stays reserved after this hold has ended, or empty
 * @property {string | false} [killed] why an operator ended its session; the console adds it
 * @property {number} since_ms
 * @property {number} [since_unix_ms]
 * @property {number} deadline_ms
 * @property {number} queued
 * @property {Origin} [origin]
 */

/**
 * @typedef {object} Lock from /v1/locks/{name}/inspect
 * @property {string} fingerprint
 * @property {string[]} other_databases
 * @property {string} state
 * @property {string} mode
 * @property {string} type
 * @property {string} token
 * @property {string} value
 * @property {string} reserved
 * @property {string} [waits_for]
 * @property {string[]} [other_names] of a multi-lock, as far as the user may see them
 * @property {number} [other_names_total]
 * @property {number} [since_unix_ms]
 * @property {number} now_ms
 * @property {number} since_ms
 * @property {number} deadline_ms
 * @property {number} until_ms
 * @property {number} limit
 * @property {number} used
 * @property {number} queued
 * @property {number} holders_total
 * @property {number} members_total
 * @property {Party[]} holders
 * @property {Party[]} waiters
 * @property {{member: string, value: string, origin?: Origin}[]} members
 * @property {string[]} missing_nodes
 * @property {Origin} [origin]
 */

/**
 * @typedef {object} Session a row of /v1/sessions
 * @property {string} session
 * @property {string} client
 * @property {number} ttl_ms
 * @property {number} deadline_ms
 * @property {number} holds_total
 * @property {number} waits_total
 * @property {string} killed the operator's reason, or empty
 * @property {Origin} [origin]
 */

/**
 * @typedef {object} Worker
 * @property {boolean} [starting]
 * @property {string} worker
 * @property {string} epoch
 * @property {string} session
 * @property {string} zone
 * @property {string} address
 * @property {string} state
 * @property {number} owned
 * @property {number} draining
 * @property {number} target
 * @property {number} since_ms
 * @property {number} until_ms
 * @property {number} [load]
 * @property {string} status
 * @property {number} [silent_ms]
 * @property {string} [unhealthy]
 * @property {number} [unhealthy_since_ms]
 * @property {number} [waiting_until_ms]
 * @property {number} [failing]
 * @property {number} [since_unix_ms]
 * @property {number} [unhealthy_since_unix_ms]
 * @property {number} [failures] in a row
 * @property {string} [failed_worker] the ID that had the last of them
 * @property {boolean} [same_address]
 * @property {boolean} [basic] whether it neither prepares nor reports load
 * @property {boolean} [session_ended]
 */

/**
 * @typedef {object} PoolSummary a row of /v1/pools
 * @property {string} name
 * @property {number} now_ms
 * @property {number} partitions
 * @property {number} owned
 * @property {number} draining
 * @property {number} waiting
 * @property {number} overdue
 * @property {number} free
 * @property {number} drain_ms
 * @property {number} workers_total
 * @property {number} [unserved]
 * @property {number} [parked]
 * @property {number} [suspects]
 * @property {number} [silent_workers]
 * @property {number} [unhealthy_workers]
 * @property {number} [waiting_workers]
 * @property {number} [failing_functions]
 * @property {number} [lost_workers]
 * @property {number} [last_lost_ms]
 * @property {number} [last_lost_unix_ms]
 * @property {number} [now_unix_ms]
 * @property {number} [same_address_workers]
 * @property {number} [basic_workers]
 * @property {number} [warmup_ms]
 * @property {number} [report_ms]
 * @property {string} [balance]
 * @property {boolean} [shared_failure]
 */

/** @typedef {PoolSummary & PoolLists} Pool from /v1/pools/{name} */

/**
 * @typedef {{worker: string, at_ms: number, at_unix_ms?: number, lifetime_ms: number,
 *   partitions: number}} LostWorker
 */

/**
 * @typedef {object} PoolLists
 * @property {Worker[]} workers
 * @property {{partition: number, reason: string, actor: string, since_ms: number,
 *   since_unix_ms?: number}[]} [parked_partitions]
 * @property {{partition: number, deaths: number, delayed_until_ms: number}[]} [suspect_partitions]
 * @property {LostWorker[]} [lost]
 * @property {LostWorker[]} [lost_in_outages]
 * @property {{partition: number, worker: string, load: number}[]} [hottest]
 */

/**
 * @typedef {object} Resources one node's use of its machine
 * @property {string} node_id
 * @property {number} state_memory_bytes
 * @property {number} max_state_memory_bytes
 * @property {number} process_memory_bytes
 * @property {number} disk_free_bytes
 * @property {number} disk_total_bytes
 * @property {number} disk_sync_p99_us
 * @property {number} connections
 * @property {{flag: string, expires_unix_ms: number}[]} certificates
 * @property {{user: string, resource: string, used: number, limit: number}[]} quotas
 */

/**
 * @typedef {object} Point
 * @property {number} end_unix_ms
 * @property {number} span_ms
 * @property {number} commands
 * @property {number} grants
 * @property {number} queued
 * @property {number} losses
 * @property {number} conflicts
 * @property {number} commits
 * @property {number} commit_p50_us
 * @property {number} commit_p99_us
 * @property {number} state_memory_bytes
 */

/**
 * @typedef {object} Metrics from /v1/metrics
 * @property {number} step_ms
 * @property {number} end_unix_ms
 * @property {number} sessions
 * @property {Resources[]} nodes
 * @property {Point[]} points
 */

/**
 * @typedef {object} Hold a past or current hold of a native or Redis lock
 * @property {string} token
 * @property {number} since_ms
 * @property {number} [since_unix_ms]
 * @property {number} [ended_ms] 0 or missing while it lasts
 * @property {number} [ended_unix_ms]
 * @property {boolean} [began_earlier] than since_ms
 * @property {boolean} [unchecked] whether another task may have sent its plain DEL
 * @property {string} [waiter] empty for a Redis lock
 * @property {string} [session]
 * @property {string} [owner]
 * @property {string} [client]
 * @property {string} [value]
 * @property {number} [ttl_ms]
 * @property {string} [reason]
 * @property {string} [actor]
 * @property {string} [why]
 * @property {Origin} [origin]
 * @property {string} [outcome] only for the run of a job
 * @property {string} [tick]
 * @property {number} [period_ms]
 */

/**
 * @typedef {object} Run of a job
 * @property {string} outcome
 * @property {number} at_unix_ms its end, or its start while it is running
 * @property {number} duration_ms
 * @property {string} tick
 * @property {number} period_ms
 * @property {string} client
 */

/**
 * @typedef {object} Job a row of /v1/jobs
 * @property {string} name
 * @property {string} tick
 * @property {number} period_ms
 * @property {number} last_success_unix_ms
 * @property {number} marks
 * @property {number} [reservations]
 * @property {number} [failures] missing until the upgrade is finalized
 * @property {Run} [last_success]
 * @property {Run} [last_failure]
 * @property {Run} [running]
 * @property {{at_unix_ms: number, reason: string}} [last_skip]
 */

/**
 * @typedef {object} Overrun
 * @property {string} name
 * @property {number} database
 * @property {string} action
 * @property {number} at_ms
 * @property {number} at_unix_ms
 * @property {number} late_ms
 * @property {Hold} holder
 * @property {number} successors_total
 * @property {Hold[]} successors
 */

/**
 * @typedef {object} HoldReport what /v1/overruns and the history of a lock have in common
 * @property {number} now_ms
 * @property {number} now_unix_ms
 * @property {number} known_since_unix_ms
 * @property {number} [losses_known_since_unix_ms]
 * @property {string} cursor empty unless there are older rows
 * @property {string[]} missing_nodes
 * @property {Overrun[]} overruns
 * @property {{at_unix_ms: number, actor: string, why: string}[]} [ended_reservations] of a lock
 */

/**
 * @typedef {object} LockClass
 * @property {string} class
 * @property {string} level
 * @property {string} advice
 * @property {number} [last_cause_unix_ms]
 * @property {number} overruns
 * @property {number} holds
 * @property {number} expired
 * @property {number} deleted
 * @property {number} sampled
 * @property {number} known_since_unix_ms
 * @property {number} held_p50_ms
 * @property {number} held_max_ms
 * @property {number} ttl_ms
 * @property {number} ttl_used_percent
 * @property {number} without_ttl
 * @property {{name: string, database: number, since_ms: number, since_unix_ms: number}}
 *   [oldest_without_ttl]
 */

export {};

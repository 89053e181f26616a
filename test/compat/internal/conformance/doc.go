// Package conformance tests the lock packages in sdk through their public interfaces: Python with
// threads, asyncio, Node.js and Java. Each test is one case, with a subtest for each interface. The
// tests have the build tag integration, and test/compat/README.md says how to run them.
//
// TestBehaviour is a table of cases that runs on each package's real Locker and on its fake. A case
// belongs there unless it needs a node, a proxy or a process of its own.
//
// # Workers
//
// The folder workers has a program for each interface. It reads commands from its standard input,
// and writes events to its standard output. Each line is a URL query, such as "op=leave&id=7". An
// event has the id of its command, its name in "event", and its Unix time in "at_us". An outcome is
// in "kind": ok, busy, lost, unavailable, misconfigured, closed, argument, cancelled, work,
// base (any further error of the package) or other. A list has one element in each line of its
// value. "context" is the id of the hold or the run in whose context the event was written.
//
//   - locker makes a Locker from the other fields, and answers "made". With "fake", it makes the
//     package's fake. With "hook", the Locker reports each event as "hook", with kind, names, ms
//     and the kind of its error. The hook then sleeps for hook_ms, and fails with hook_fails.
//   - hold takes "name" or the list "names" at "locker", with wait_ms (-1 is unlimited), ttl_ms,
//     shared, at_least_ms, max_hold_ms, meta and, for a permit, limit and weight. It reports
//     "entered" with the token and the names, "signalled" if the block is told of a loss, and
//     "left" with the outcome. The block lasts for work_ms, or until leave. With cancel_after_us,
//     the hold is interrupted or cancelled after that time.
//   - With "tick" or period_ms, and keep_ms, hold calls once. Its "left" has the result in
//     "outcome": ran, already-done or running-elsewhere.
//   - done calls the method of that name, and answers "did".
//   - wait_lost waits for the loss, for timeout_ms or without a limit, while other commands are
//     served. It answers "waited", with 0 or 1 in "lost".
//   - holder asks "locker" for the holder of "name". It answers "holder", with 0 or 1 in "found",
//     and with client, token and meta.
//   - close closes "locker", and answers "closed".
//   - fake calls the control "do" of the fake "locker", and answers "faked". The controls are take,
//     release and lose for "name", and down and up for the cluster.
//   - check asks whether the hold is safe for margin_ms, and answers "checked".
//   - watch reports "watching", and checks the hold every millisecond without yielding to an event
//     loop. At the first failure it reports "watched", with the start of the last successful check.
//   - leave ends the block. It first sleeps for block_ms without yielding, and with "fail" it
//     raises an error of the work.
//   - block sleeps for block_ms without yielding, and answers "blocked".
//   - fork, in Python, forks during a hold. The child reports "child" with its pid, its view of the
//     hold and the outcome of a lock on "name". It exits after stay_ms.
//   - exit ends the process, without ending any block. At the end of its input, a worker only stops
//     reading, so that it exits unless the package prevents that.
//
// # Pools
//
// TestPoolBehaviour is the table of cases for the pools of real Lockers and of fakes. These
// commands have "locker", "pool" and "partitions". Their further outcomes are not_owner and parked.
//
//   - pool_run calls run with worker, address and ttl_ms, and reports "left" when that returns.
//     With no_work, it passes no function. Each call of the function reports "started" with
//     partition, token and name. The first fail_times calls for a partition then fail, and with
//     "returns" the call returns. Otherwise it waits until it must move, reports "moving" with 0 or
//     1 in "lost", sleeps for stop_ms, and reports "stopped". Both have partition and token.
//   - With "watch", the function instead calls check every millisecond until that fails. Its
//     "stopped" has checked_us, the start of the last successful check.
//   - With "busy", the function instead works in steps of a millisecond until it must move.
//   - With "load", run has a load. It reports "loading", sleeps for load_ms, fails in its first
//     load_fail_times calls, reports "loaded", and returns "state-" followed by the token.
//   - With "save", run has a save. It reports "saving", sleeps for save_ms, reports "saved" with 0
//     or 1 in "lost", and fails with save_fails. All events of a partition have its "state".
//   - With "health", run has a health check, whose first state is that value. It returns true for
//     ok and false for fail, and waits for another state with hang. With hang-once, one call never
//     returns, and the state becomes ok. Any other state, except call, is the text of its error.
//   - pool_health sets the state "is", if that is given, for the pool_run whose id is "run". It
//     answers "health", with the number of "calls", how many of them have "hung", and the last
//     one's context.
//   - pool_serve calls serve for "key", and is like hold. "entered" has partition, token and state.
//     A "left" with not_owner has worker and address.
//   - pool_leave calls leave with timeout_ms, and answers "pool_left" with 0 or 1 in has_left.
//   - pool_started answers "readiness", with 0 or 1 in "started".
//   - With "calls", which is leave or close, the code named by "inside" makes that call and reports
//     "called". It is function, load, save or health for pool_run, and block for pool_serve. The
//     health check makes its call once its state is call, which then becomes ok.
//   - pool_owner calls owner for "key", with wait_ms. With "newer", it asks for a route that is
//     newer than the Locker's last one for the key. It answers "route", with kind, partition,
//     worker, address and token.
//   - pool_partition answers "partition", with kind and partition, for the text "key" or the bytes
//     "hex". Either may be empty.
//   - fake also has the controls assign, revoke and lose_partition, with pool and partition.
package conformance

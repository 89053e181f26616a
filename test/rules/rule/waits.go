package rule

import "slices"

// waitBugs refuse, delay or forget a client that could have had a lock, permits, leadership or a
// partition. None of them violates mutual exclusion.
var waitBugs = []ClusterBug{
	{"release-wakes-nobody", "a released lock stays free until the next acquire arrives",
		in("fsm", "effects.vacate",
			`e.freed = append(e.freed, key)`,
			`if a.stage == stageGhost {
	e.freed = append(e.freed, key)
}`)},
	{"overdue-holder-refuses", "a try is refused because of a lease whose time is over",
		in("fsm", "effects.touchHolds",
			`if !e.m.state.anythingDue() {`,
			`if e.m.state.anythingDue() {`)},
	{"waits-end-early", "a waiter is taken out of the line half a second before its time",
		in("fsm", "effects.nextWaiter",
			`case waiter.deadline <= s.now:`,
			`case waiter.deadline <= s.now.Add(500):`)},
	{"readers-exclude-readers", "a reader is refused while others read",
		in("fsm", "lockRecord.fits",
			`return r.exclusive == 0 && r.used == 0`,
			`return !r.occupied()`)},
	{"one-reader-at-a-time", "when a writer has gone, one of the readers that wait is let in",
		in("fsm", "effects.advance",
			`Session: a.session,
		}.of(a))`,
			`Session: a.session,
		}.of(a))
		if a.mode == command.Shared {
			return
		}`)},
	{"last-permit-stays", "the last permit of a semaphore is never granted",
		in("fsm", "lockRecord.fits",
			`r.used+a.permits <= a.limit`,
			`r.used+a.permits < a.limit`)},
	{"permits-leak", "who had several permits gives back one",
		in("fsm", "lockRecord.stand",
			`r.used += uint32(sign * int(a.permits))`,
			`if sign < 0 {
	r.used--
} else {
	r.used += a.permits
}`)},
	{"set-frees-one-name", "the end of a multi-lock hands on the first of its names",
		in("fsm", "effects.vacate",
			`e.freed = append(e.freed, key)`,
			`if key.key == a.names[0] {
	e.freed = append(e.freed, key)
}`)},
	{"set-that-gave-up-blocks", "who waits behind a multi-lock goes on waiting when that gives up",
		in("fsm", "effects.dropClaim",
			`} else if ok {`,
			`} else if ok && len(keys) == 1 {`)},
	{"only-the-first-candidate", "a leader cannot hand over to a candidate that is not the first",
		in("fsm", "effects.candidate",
			`(!op.Waiter.IsZero() && k.id != op.Waiter) {
	return true`,
			`(!op.Waiter.IsZero() && k.id != op.Waiter) {
	return false`)},
	{"successor-stays", "after leadership was handed over, no waiter gets it again",
		slices.Concat(
			in("fsm", "effects.leaveQueues",
				`lock.successor = command.WaiterID{}`,
				`lock.successor = id`),
			in("fsm", "state.nextInQueue",
				`return chosen, waiter, true
}`,
				`return chosen, waiter, true
}
return chosen, waiter, false`))},
	{"given-back-partition-rests", "a partition that its worker gave back stays without an owner",
		in("fsm", "effects.acknowledgePartitions",
			`if len(released) > 0 {`,
			`if len(released) > len(op.Releases) {`)},
	{"newcomer-gets-nothing", "a worker that joins a pool with others gets no partition",
		slices.Concat(
			in("fsm", "effects.joinPool", `p.schedule()`, `if p.target().Len() == 0 { p.schedule() }`),
			in("fsm", "effects.startWorker", `p.schedule()`, ``), withoutAdmission)},
	{"restart-loses-the-place", "what a worker had goes to others while it restarts",
		slices.Concat(
			in("fsm", "effects.leavePool",
				`p.tell(id, op.Member.Session, "restarts")`,
				`p.tell(id, op.Member.Session, "restarts")
p.retargetOrphans()`),
			in("fsm", "pool.retargetOrphans",
				`w.state != workerLeaving`, `w.state == workerActive`))},
	{"waiter-is-not-woken", "a node does not tell its clients when their waits are over",
		in(replica, "Waiters.notify",
			`case fsm.EventWaiterGranted, fsm.EventWaiterGone, fsm.EventPopEnded:`,
			`case fsm.EventWaiterGone, fsm.EventPopEnded:`)},
}

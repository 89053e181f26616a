package grants

// The rules of pools for failures, in milliseconds.
const (
	leftOutAfterMS = 10_000
	minWaitMS      = 10_000
	maxWaitMS      = 180_000
	waitMemoryMS   = 300_000
	earlyDeathMS   = 120_000
)

// failures holds what the judge knows of the failures in a pool. It does not repeat the machine's
// rules. It excuses every worker that could be waiting, and requires the wait in the plainest case.
type failures struct {
	parked map[int]bool
	// failed reports that a worker was lost or left out, and failedAt is when that last happened.
	failed   bool
	failedAt int64
	// disturbedAt is when something last happened that can drop the wait.
	disturbedAt int64
	// waitUntil is the time before which a new worker must get no partition, or 0.
	waitUntil int64
}

// condition is what a worker has reported in its current membership.
type condition struct {
	report         int64
	crashed        bool
	unhealthy      bool
	unhealthySince int64
	began          int64 // when it joined or recovered
	served         bool  // it has owned a partition since then
	mustWait       bool  // it is new, and joined while waitUntil was set
}

func (p *pool) disturb(now int64) { p.disturbedAt, p.waitUntil = now, 0 }

// isLate reports whether a command belongs to a report that is not the worker's latest.
func (p *pool) isLate(c *Command) bool {
	w := p.workers[c.Worker]
	return w != nil && c.Report != 0 && c.Report < w.report
}

// applyReport follows a worker's report, and checks that a late one has no effect.
func (j *Judge) applyReport(p *pool, now int64, c *Command) {
	w := p.workers[c.Worker]
	if w == nil || w.session != c.Session || c.Reply.Again {
		return
	}
	if c.Report > w.report {
		if c.Unhealthy != w.unhealthy {
			w.unhealthySince, w.began, w.served = now, now, false
			p.markChanged(now, "")
			p.disturb(now)
		}
		w.report, w.crashed, w.unhealthy = c.Report, c.Crashed, c.Unhealthy
	}
	if c.Reply.Report != w.report {
		j.violate(Shares, "%s: after report %d of %s, the cluster has report %d instead of %d",
			c.Pool, c.Report, c.Worker, c.Reply.Report, w.report)
	}
}

// applyFailure is called for each event of a worker, before the worker's state changes.
func (j *Judge) applyFailure(p *pool, now int64, event Event) {
	w := p.worker(event.Worker)
	if event.Reason == "joined" {
		w.condition = condition{began: now, mustWait: p.waitUntil != 0 && w.state != reserved}
		return
	}
	if event.Reason == "unhealthy" && (!w.unhealthy || now < w.unhealthySince+leftOutAfterMS) {
		j.violate(Shares, "%s: %s is left out at %d ms, and has not been unhealthy for %d ms",
			event.Pool, event.Worker, now, leftOutAfterMS)
	}
	firstEarlyDeath := event.Reason == "lost" && w.crashed && w.state == active && !w.starting &&
		now < w.began+earlyDeathMS && !p.failed && p.disturbedAt < now
	p.disturb(now)
	if firstEarlyDeath && p.hasOtherOwner(event.Worker) {
		p.waitUntil = now + minWaitMS
	}
	if event.Reason == "lost" || event.Reason == "unhealthy" {
		p.failed, p.failedAt = true, now
	}
}

// hasOtherOwner reports whether all workers are healthy, and a started one other than id has a
// partition that it keeps.
func (p *pool) hasOtherOwner(id string) (found bool) {
	for _, w := range p.workers {
		if w.unhealthy {
			return false
		}
	}
	for _, part := range p.owners {
		w := p.workers[part.Owner]
		found = found || w != nil && part.Owner != id && !part.Draining && w.state == active &&
			!w.starting
	}
	return found
}

// judgeGrant checks a partition of the table against the rules for failures. p.owners still has its
// previous row.
func (j *Judge) judgeGrant(entry Entry, id string, p *pool, part Assignment, parked bool) {
	w := p.workers[part.Owner]
	if w == nil {
		return
	}
	w.served = w.served || part.Token != p.owners[part.Partition].Token
	if parked && part.Token != p.owners[part.Partition].Token {
		j.violate(Shares, "%s: entry %d gives the parked partition %d to %s",
			id, entry.Index, part.Partition, part.Owner)
	}
	if w.mustWait && entry.NowMS < p.waitUntil {
		j.violate(Shares, "%s: entry %d gives partition %d to %s, which must wait after an early death",
			id, entry.Index, part.Partition, part.Owner)
	}
}

// mayBeLeftOut reports whether a worker may have no share. The end of a wait is followed by a
// rebalance, for which the judge allows as long again.
func (p *pool) mayBeLeftOut(w *worker, now int64) bool {
	return w.unhealthy ||
		p.failed && !w.served && now < min(p.failedAt+waitMemoryMS, w.began+maxWaitMS)+maxWaitMS
}

func (p *pool) hasLeftOut(now int64) bool {
	for _, w := range p.workers {
		if w.state == active && p.mayBeLeftOut(w, now) {
			return true
		}
	}
	return false
}

func (p *pool) parkedCount() (count int) {
	for _, parked := range p.parked {
		if parked {
			count++
		}
	}
	return count
}

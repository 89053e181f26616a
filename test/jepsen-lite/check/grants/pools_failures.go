package grants

// The rules of pools for failures, in milliseconds.
const (
	leftOutAfterMS = 10_000
	maxWaitMS      = 180_000
)

// failures holds what the judge knows of the failures in a pool. It does not repeat the machine's
// rules, and excuses every worker that could be waiting. The workload has trials of those rules.
type failures struct {
	parked map[int]bool
	failed bool // a worker was lost or left out
}

// condition is what a worker has reported in its current membership.
type condition struct {
	report         int64
	unhealthy      bool
	unhealthySince int64
	began          int64 // when it joined or recovered
	served         bool  // it has owned a partition since then
}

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
		}
		w.report, w.unhealthy = c.Report, c.Unhealthy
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
		w.condition = condition{began: now}
		return
	}
	if event.Reason == "unhealthy" && (!w.unhealthy || now < w.unhealthySince+leftOutAfterMS) {
		j.violate(Shares, "%s: %s is left out at %d ms, and has not been unhealthy for %d ms",
			event.Pool, event.Worker, now, leftOutAfterMS)
	}
	p.failed = p.failed || event.Reason == "lost" || event.Reason == "unhealthy"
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
}

// mayBeLeftOut reports whether a worker may have no share. The end of a wait is followed by a
// rebalance, for which the judge allows as long again.
func (p *pool) mayBeLeftOut(w *worker, now int64) bool {
	return w.unhealthy || p.failed && !w.served && now < w.began+2*maxWaitMS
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

package grants

import (
	"maps"
	"slices"
)

// pool holds the workers of a pool and the owners of its partitions.
type pool struct {
	debounce int64
	// warmup is the timeout of a preparation, and moved the time of the last change of the table or
	// rebalance. A worker may own nothing until an expiry has run at moved + warmup.
	warmup, moved int64
	warmedUp      bool
	pinned        bool
	workers       map[string]*worker
	owners        map[int]Assignment
	parts         int
	// changed is the time of the last membership or settings change. settled reports that the
	// rebalance due after it has run.
	changed  int64
	settled  bool
	reported bool // a violation was reported since that change
	// away is a worker that became absent while the pool was stable, and kept are its reserved
	// partitions. Any other change clears both.
	away string
	kept map[int]bool
	// quiet reports that the pool was stable before this entry, and that so far the entry has changed
	// only the worker named by the field by.
	quiet bool
	by    string
	// free and idle are the unowned partitions and the workers without any, after the last entry.
	free map[int]bool
	idle map[string]bool

	failures
}

// worker is a member of a pool.
type worker struct {
	state   workerState
	session string
	weight  int
	grace   int64

	starting bool // it need not get partitions yet

	condition
}

type workerState uint8

const (
	active workerState = iota
	leaving
	reserved // absent, with its partitions reserved
)

// judgePools updates the pools, and reports unowned partitions and idle workers once a pool has
// been stable for long enough.
func (j *Judge) judgePools(entry Entry, commands []indexed) {
	parked := map[string]map[int]bool{} // before the entry
	for id, p := range j.pools {
		p.quiet, p.by = p.settled && p.warmedUp && !p.hasHandover() && !p.hasStarting() &&
			!p.hasLeftOut(entry.NowMS), ""
		parked[id] = maps.Clone(p.parked)
	}
	j.applyInOrder(entry, commands)
	for _, change := range entry.Pools {
		p := j.pool(change.Pool)
		for _, part := range change.Partitions {
			if p.kept[part.Partition] && part.Owner != "" && part.Owner != p.away {
				j.violate(Shares, "%s: entry %d gives partition %d to %s, while it is kept for %s",
					change.Pool, entry.Index, part.Partition, part.Owner, p.away)
			}
			j.judgeGrant(entry, change.Pool, p, part, parked[change.Pool][part.Partition] &&
				!slices.ContainsFunc(commands, func(c indexed) bool { return c.resumes() }))
			p.owners[part.Partition] = part
			p.moved, p.warmedUp = entry.NowMS, false
		}
	}
	ended := expiredAll(commands)
	for _, id := range sortedKeys(j.pools) {
		p := j.pools[id]
		if !p.settled {
			p.moved, p.warmedUp = entry.NowMS, false
		}
		p.warmedUp = p.warmedUp || p.warmup == 0 || ended && p.moved+p.warmup <= entry.NowMS
		p.settled = p.settled || ended && p.changed+p.debounce <= entry.NowMS
		j.judgeShares(entry, id, p)
	}
}

// applyInOrder applies an entry's commands and pool events. The log does not say which command
// caused an event, but a join is matched with its own: earlier events concern the previous member
// with that ID, whose session and grace the join replaces.
func (j *Judge) applyInOrder(entry Entry, commands []indexed) {
	events := entry.Events
	for _, command := range commands {
		joined := -1
		if (command.Kind == poolJoin || command.Kind == poolStarting) && command.Reply.Error == "" {
			joined = slices.IndexFunc(events, command.causedJoin)
		}
		if joined < 0 {
			j.applyCommand(entry.NowMS, &command.Command)
			continue
		}
		j.applyPoolEvents(entry.NowMS, events[:joined], commands)
		j.applyCommand(entry.NowMS, &command.Command)
		j.applyPoolEvents(entry.NowMS, events[joined:joined+1], commands)
		events = events[joined+1:]
	}
	j.applyPoolEvents(entry.NowMS, events, commands)
}

// causedJoin reports whether the event announces the join of this command's worker and session.
func (c *Command) causedJoin(event Event) bool {
	return event.Type == "pool_worker" && event.Reason == "joined" &&
		event.Pool == c.Pool && event.Worker == c.Worker && event.Session == c.Session
}

func (j *Judge) applyPoolEvents(now int64, events []Event, commands []indexed) {
	for _, event := range events {
		switch {
		case event.Type == "pool_worker":
			j.applyWorkerEvent(j.pool(event.Pool), now, event)
		case event.Type == "pool_changed" && event.Reason == "deleted":
			delete(j.pools, event.Pool)
		case event.Type == "pool_changed":
			j.pool(event.Pool).noteChange(now, event.Pool, commands)
		}
	}
}

func (j *Judge) pool(id string) *pool {
	if j.pools[id] == nil {
		j.pools[id] = &pool{workers: map[string]*worker{}, owners: map[int]Assignment{}}
		j.pools[id].parked = map[int]bool{}
	}
	return j.pools[id]
}

// markChanged records that the pool needs a rebalance. worker is the cause, if not empty.
func (p *pool) markChanged(now int64, worker string) {
	p.changed, p.settled, p.reported = now, false, false
	if worker == "" || worker != p.away {
		p.away, p.kept = "", nil
	}
	if worker == "" || p.by != "" && p.by != worker {
		p.quiet = false
	}
	p.by = worker
}

// noteChange records a new version of the pool. It may have begun preparations, which the log does
// not show. After a load report it may move any partition, unless a worker is absent.
func (p *pool) noteChange(now int64, id string, commands []indexed) {
	p.moved, p.warmedUp = now, false
	for _, command := range commands {
		if command.Kind == poolStarted && command.Pool == id { // a late start schedules a rebalance
			p.markChanged(now, command.Worker)
		}
	}
	if away := p.workers[p.away]; away == nil || away.state != active {
		return
	}
	for _, command := range commands {
		if command.Kind == poolReport && command.Pool == id {
			p.away, p.kept = "", nil
		}
	}
}

// keep reserves the partitions of a worker that is temporarily absent.
func (j *Judge) keep(p *pool, worker string) {
	if !p.quiet {
		return
	}
	p.away, p.kept = worker, map[int]bool{}
	for partition, part := range p.owners {
		if part.Owner == worker {
			p.kept[partition] = true
		}
	}
	if len(p.kept) > 0 {
		j.Seen[Kept]++
	}
}

func (p *pool) hasStarting() bool {
	for _, w := range p.workers {
		if w.starting {
			return true
		}
	}
	return false
}

// hasHandover reports whether a partition is draining.
func (p *pool) hasHandover() bool {
	for _, part := range p.owners {
		if part.Draining {
			return true
		}
	}
	return false
}

// applyCommand records the details of a pool command that its events omit.
func (j *Judge) applyCommand(now int64, c *Command) {
	if c.Pool == "" || c.Reply.Error != "" {
		return
	}
	p := j.pool(c.Pool)
	if c.Kind != poolCondition && p.isLate(c) {
		if c.Reply.DeadlineMS != 0 {
			j.violate(Shares, "%s: %s of the late report %d of %s has run",
				c.Pool, c.Kind, c.Report, c.Worker)
		}
		return
	}
	switch c.Kind {
	case poolCondition:
		j.applyReport(p, now, c)
	case poolPark, poolResume, poolResumeBy:
		if !c.Reply.Again {
			p.parked[c.Partition] = c.Kind == poolPark
			p.markChanged(now, "")
		}
	case poolCreate, poolPolicy:
		p.parts, p.debounce, p.warmup = c.Partitions, c.Debounce, max(p.warmup, c.Warmup)
	case poolAlter:
		p.debounce = max(p.debounce, c.Debounce)
		p.markChanged(now, "")
	case poolPin:
		p.pinned = true
		p.markChanged(now, "")
	case poolStarted:
		if w := p.workers[c.Worker]; w != nil {
			w.starting = false
		}
	case poolJoin, poolStarting:
		switch known := p.workers[c.Worker]; {
		case known == nil || known.weight != c.Weight:
			p.markChanged(now, "")
		case known.state == reserved:
			p.markChanged(now, c.Worker)
		}
		w := p.worker(c.Worker)
		if w.session != c.Session || w.state == reserved {
			w.starting = c.Kind == poolStarting
		}
		w.session, w.weight, w.grace = c.Session, c.Weight, c.Grace
	case poolLeave:
		p.worker(c.Worker).state = leaving
		p.away, p.kept = "", nil // on a restart, an event reserves them again
		p.markChanged(now, c.Worker)
	}
}

func (p *pool) worker(id string) *worker {
	if p.workers[id] == nil {
		p.workers[id] = &worker{}
	}
	return p.workers[id]
}

// applyWorkerEvent records that a worker joined or left.
func (j *Judge) applyWorkerEvent(p *pool, now int64, event Event) {
	p.markChanged(now, event.Worker)
	j.applyFailure(p, now, event)
	w := p.worker(event.Worker)
	switch event.Reason {
	case "joined":
		w.state = active
	case "restarts":
		w.state = reserved
		j.keep(p, event.Worker)
	case "evicting":
		w.state = leaving
	case "lost":
		if w.state == active && w.grace > 0 {
			w.state = reserved
			j.keep(p, event.Worker)
			return
		}
		delete(p.workers, event.Worker)
		p.markChanged(now, "")
	case "left", "expired", "evicted":
		delete(p.workers, event.Worker)
		p.markChanged(now, "")
	}
}

// judgeShares reports partitions that were unowned, and workers that were idle, after both the
// previous entry and this one. Reservations and handovers excuse that.
func (j *Judge) judgeShares(entry Entry, id string, p *pool) {
	free, idle := map[int]bool{}, map[string]bool{}
	if p.settled && !p.reported && j.allActive(p, entry.NowMS) {
		free, idle = p.unowned(), p.idleWorkers(entry.NowMS)
	}
	for _, partition := range sortedKeys(free) {
		if p.free[partition] {
			j.violate(Shares, "%s: partition %d has had no owner since before entry %d, and the "+
				"pool's workers are all active", id, partition, entry.Index)
			p.reported = true
		}
	}
	for _, worker := range sortedKeys(idle) {
		if p.idle[worker] {
			j.violate(Shares, "%s: worker %s has owned nothing since before entry %d, and no "+
				"handover is pending", id, worker, entry.Index)
			p.reported = true
		}
	}
	p.free, p.idle = free, idle
	if p.settled {
		j.Seen[Shares]++
	}
}

// allActive reports whether the pool has workers and none is leaving or absent. A worker's
// partitions become free as soon as its session expires, before an entry records that.
func (j *Judge) allActive(p *pool, now int64) bool {
	for _, w := range p.workers {
		if w.state != active || !j.isAlive(w.session, now) {
			return false
		}
	}
	return len(p.workers) > 0
}

func (p *pool) unowned() map[int]bool {
	free := map[int]bool{}
	for partition := range p.parts {
		if p.owners[partition].Owner == "" && !p.parked[partition] {
			free[partition] = true
		}
	}
	return free
}

// idleWorkers returns the workers that own nothing although their share is at least one partition.
func (p *pool) idleWorkers(now int64) map[string]bool {
	if !p.warmedUp {
		return nil
	}
	idle := map[string]bool{}
	total := 0
	for id, w := range p.workers {
		total += w.weight
		idle[id] = true
	}
	for _, part := range p.owners {
		if part.Draining {
			return nil
		}
		delete(idle, part.Owner)
	}
	for _, id := range sortedKeys(idle) {
		// The share of a worker may consist of parked partitions.
		if w := p.workers[id]; p.pinned || w.starting || p.mayBeLeftOut(w, now) ||
			p.parts*w.weight < total*(1+p.parkedCount()) {
			delete(idle, id)
		}
	}
	return idle
}

package grants

// pool is who is in a worker pool and who owns what.
type pool struct {
	debounce int64
	pinned   bool
	workers  map[string]*worker
	owners   map[int]Assignment
	parts    int
	// changed is when somebody last came, went or changed; settled says that a rebalance which was
	// due after that has been made.
	changed int64
	settled bool
	blamed  bool // for what stands like that since
	// away is a worker whose place was kept when the pool was quiet, and kept are the partitions that
	// it had. Both are forgotten when anything else changes.
	away string
	kept map[int]bool
	// quiet says that nothing was to be moved before this entry, nor is because of another than by,
	// the worker that the entry is about so far.
	quiet bool
	by    string
	// free and idle are what the pool could have given to somebody after the last entry.
	free map[int]bool
	idle map[string]bool
}

// worker is a member of a pool.
type worker struct {
	state   workerState
	session string
	weight  int
	grace   int64
}

type workerState uint8

const (
	active workerState = iota
	leaving
	reserved // it is away, and its place is kept
)

// judgePools follows the pools, and convicts what stays without an owner, or a share, once a pool
// has been quiet for long enough.
func (j *Judge) judgePools(entry Entry, commands []placed) {
	for _, p := range j.pools {
		p.quiet, p.by = p.settled && !p.moves(), ""
	}
	for _, command := range commands {
		j.instruct(entry.NowMS, &command.Command)
	}
	for _, event := range entry.Events {
		if event.Type == "pool_worker" {
			j.staff(j.pool(event.Pool), entry.NowMS, event)
		}
		if event.Type == "pool_changed" && event.Reason == "deleted" {
			delete(j.pools, event.Pool)
		}
	}
	for _, change := range entry.Pools {
		p := j.pool(change.Pool)
		for _, part := range change.Partitions {
			if p.kept[part.Partition] && part.Owner != "" && part.Owner != p.away {
				j.violate(Shares, "%s: entry %d gives partition %d to %s, while it is kept for %s",
					change.Pool, entry.Index, part.Partition, part.Owner, p.away)
			}
			p.owners[part.Partition] = part
		}
	}
	ended := complete(commands)
	for _, id := range sorted(j.pools) {
		p := j.pools[id]
		p.settled = p.settled || ended && p.changed+p.debounce <= entry.NowMS
		j.judgeShares(entry, id, p)
	}
}

func (j *Judge) pool(id string) *pool {
	if j.pools[id] == nil {
		j.pools[id] = &pool{workers: map[string]*worker{}, owners: map[int]Assignment{}}
	}
	return j.pools[id]
}

// stir notes that the pool has something to rebalance, because of a worker if one is named.
func (p *pool) stir(now int64, worker string) {
	p.changed, p.settled, p.blamed = now, false, false
	if worker == "" || worker != p.away {
		p.away, p.kept = "", nil
	}
	if worker == "" || p.by != "" && p.by != worker {
		p.quiet = false
	}
	p.by = worker
}

// keep notes what a worker has that goes away for a while.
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

// moves reports that a partition is to be handed over.
func (p *pool) moves() bool {
	for _, part := range p.owners {
		if part.Draining {
			return true
		}
	}
	return false
}

// instruct takes from a command what the events do not tell.
func (j *Judge) instruct(now int64, c *Command) {
	if c.Pool == "" || c.Reply.Error != "" {
		return
	}
	p := j.pool(c.Pool)
	switch c.Kind {
	case poolCreate:
		p.parts, p.debounce = c.Partitions, c.Debounce
	case poolAlter:
		p.debounce = max(p.debounce, c.Debounce)
		p.stir(now, "")
	case poolPin:
		p.pinned = true
		p.stir(now, "")
	case poolJoin:
		switch known := p.workers[c.Worker]; {
		case known == nil || known.weight != c.Weight:
			p.stir(now, "")
		case known.state == reserved:
			p.stir(now, c.Worker)
		}
		w := p.worker(c.Worker)
		w.session, w.weight, w.grace = c.Session, c.Weight, c.Grace
	case poolLeave:
		p.worker(c.Worker).state = leaving
		p.away, p.kept = "", nil // if it only restarts, an event has its place kept anew
		p.stir(now, c.Worker)
	}
}

func (p *pool) worker(id string) *worker {
	if p.workers[id] == nil {
		p.workers[id] = &worker{}
	}
	return p.workers[id]
}

// staff follows who comes and goes.
func (j *Judge) staff(p *pool, now int64, event Event) {
	p.stir(now, event.Worker)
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
		p.stir(now, "")
	case "left", "expired", "evicted":
		delete(p.workers, event.Worker)
		p.stir(now, "")
	}
}

// judgeShares convicts what could have been given to somebody after the entry before and after this
// one. A place that is kept is a reason, and so is a partition that is being handed over.
func (j *Judge) judgeShares(entry Entry, id string, p *pool) {
	free, idle := map[int]bool{}, map[string]bool{}
	if p.settled && !p.blamed && j.areAllThere(p, entry.NowMS) {
		free, idle = p.unowned(), p.without()
	}
	for _, partition := range sorted(free) {
		if p.free[partition] {
			j.violate(Shares, "%s: partition %d has had no owner since before entry %d, and the "+
				"pool's workers are all there", id, partition, entry.Index)
			p.blamed = true
		}
	}
	for _, worker := range sorted(idle) {
		if p.idle[worker] {
			j.violate(Shares, "%s: worker %s has owned nothing since before entry %d, and nobody is "+
				"to hand anything over", id, worker, entry.Index)
			p.blamed = true
		}
	}
	p.free, p.idle = free, idle
	if p.settled {
		j.Seen[Shares]++
	}
}

// areAllThere reports that somebody works in the pool, and that nobody is about to go or come back.
// What a worker had is free as soon as its session's time is over, before an entry says so.
func (j *Judge) areAllThere(p *pool, now int64) bool {
	for _, w := range p.workers {
		if w.state != active || !j.lives(w.session, now) {
			return false
		}
	}
	return len(p.workers) > 0
}

func (p *pool) unowned() map[int]bool {
	free := map[int]bool{}
	for partition := range p.parts {
		if p.owners[partition].Owner == "" {
			free[partition] = true
		}
	}
	return free
}

// without are the workers that own nothing although their share is at least one partition.
func (p *pool) without() map[string]bool {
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
	for _, id := range sorted(idle) {
		if p.pinned || p.parts*p.workers[id].weight < total {
			delete(idle, id)
		}
	}
	return idle
}

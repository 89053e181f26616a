package fsm

import (
	"slices"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
	"github.com/coordd/coordd/ring"
)

// retargetAll shares the partitions out anew, and ends the debounce.
func (p *pool) retargetAll() {
	if p.record.due != 0 {
		p.setDue(0)
	}
	p.retarget(p.withSuccessors(p.admitMembers()))
}

// retargetOrphans shares out at once what has lost its target, among those who have their part already: who joined meanwhile, and new weights, go on waiting
// for quiet. When nobody is left but newcomers, they wait no longer.
//
// The workers named by leftOut lose their shares too.
func (p *pool) retargetOrphans(leftOut ...string) {
	p.reviewWaits() // so that lateStarters has those whose wait was just dropped
	target := p.target()
	if target.Len() == 0 {
		return // nothing has a target yet, so nothing has lost one
	}
	var members []ring.Member
	for _, m := range target.Members() {
		if w, ok := p.worker(m.ID); ok && w.state != workerLeaving && !slices.Contains(leftOut, m.ID) {
			members = append(members, m)
		}
	}
	if len(members) == 0 {
		p.retargetAll()
		return
	}
	p.retarget(p.withSuccessors(append(members, p.lateStarters()...)))
}

func (p *pool) pins() (pins []ring.Pin) {
	p.e.m.state.pins.From(pinKey{pool: p.name}, func(k pinKey, worker string) bool {
		if k.pool == p.name {
			pins = append(pins, ring.Pin{Partition: int(k.partition), ID: worker})
		}
		return k.pool == p.name
	})
	return pins
}

func (p *pool) retarget(members []ring.Member) {
	s := p.e.m.state
	next, err := p.nextTarget(members, p.spreadSuspects(members, p.pins()))
	if err != nil {
		return // limits were checked when workers joined and pins were set; the old target stays a target
	}
	if !next.Equal(p.target()) {
		p.noteShares(next)
		s.targets.Put(p.name, targetRecord{next})
		p.change()
	}
}

// advance brings what is nearer to what should be. It is the only place that makes an owner, and only of a partition that has none: free ones go to their
// targets, those that are with others are asked back, so many at once as may be, and leavers that own nothing are gone.
func (p *pool) advance() {
	nextReview := p.review()
	p.endOverdueShares()
	p.reviewProvisionalShares()
	s := p.e.m.state
	target := p.target()
	p.e.work.steps += target.Partitions()
	crew := p.crew(target)
	workers := make([]ownerMoves, len(crew.ids))
	var waiting, owners []int // partitions that are to be asked back, and the numbers of their owners
	// By number, whether a worker serves partitions of an awaited one.
	keeping := make([]bool, len(crew.ids))
	late := false
	ids := idsBySlot(target)
	awaited, substitute := p.awaitedSlots(len(ids)), p.substitutes(target)
	waited := p.waitedLeavers(crew, awaited)
	withheld, granted := p.withheld(), false
	for partition := range target.Partitions() {
		part := p.part(partition)
		slot := target.OwnerOf(partition)
		switch {
		case withheld != nil && withheld[partition]:
			if part.owner != "" {
				p.drainWithheld(partition, part, &workers[crew.number[part.owner]])
			}
		case part.owner == "":
			if slot == ring.None || !crew.takes[slot] {
				continue
			}
			if part.token == s.token() || p.record.incarnation.Index == s.index {
				late = true // it had an owner in this entry, perhaps in a pool of this name that is gone, and two would share a token
				continue
			}
			if awaited[slot] {
				slot = substitute(partition)
			}
			p.setPart(partition, partRecord{owner: ids[slot], token: s.token()})
			p.observe(PoolGrant, 1, 0)
			granted = true
			workers[crew.bySlot[slot]].owned++
		case slot != ring.None && part.owner == ids[slot]:
			workers[crew.bySlot[slot]].owned++
			if part.draining != 0 { // it need not be handed over after all
				part.draining = 0
				p.setPart(partition, part)
			}
		default:
			owner := crew.number[part.owner]
			workers[owner].owned++
			keeping[owner] = keeping[owner] || slot != ring.None && awaited[slot]
			if part.draining != 0 {
				p.countDrain(&workers[owner], part.draining)
			} else if slot == ring.None || !crew.unready[slot] || waited[owner] ||
				crew.leaving[owner] && !awaited[slot] {
				waiting, owners = append(waiting, partition), append(owners, owner)
			}
		}
	}
	waiting, owners = p.postponeMoves(waiting, owners, crew, keeping)
	if granted {
		p.markGrants()
	}
	p.beginMoves(waiting, owners, workers, earlierOf(nextReview, p.reviewBlame()))
	for number, id := range crew.ids {
		if w, _ := p.worker(id); w.state == workerLeaving && workers[number].owned == 0 {
			p.removeWorker(id)
			p.tell(id, w.session, "left")
		}
	}
	p.waitForNextEntry(late)
}

// moves is how many partitions may drain at once.
func (p *pool) moves() int {
	if p.record.settings.Moves > 0 {
		return int(p.record.settings.Moves)
	}
	return ring.DefaultConcurrentMoves(int(p.record.partitions))
}

// waitForNextEntry notes whether the pool has grants that must not be made in this entry any more.
func (p *pool) waitForNextEntry(late bool) {
	waits := p.e.m.state.poolsWait
	if late == waits.Has(p.name) {
		return
	}
	if late {
		waits.Put(p.name, none{})
	} else {
		waits.Remove(p.name)
	}
}

// idsBySlot lists the members of a target, for a walk over its partitions.
func idsBySlot(target *ring.Table) (ids []string) {
	for slot, member := range target.Members() {
		ids = append(ids, make([]string, slot-len(ids)+1)...)
		ids[slot] = member.ID
	}
	return ids
}

// crew numbers the workers of a pool.
type crew struct {
	ids    []string
	number map[string]int
	// By slot of the target: the worker's number, and whether it is there and takes partitions.
	bySlot []int
	takes  []bool

	unready []bool // by slot: the worker is absent or starting, so other owners keep its partitions
	leaving []bool // by number
}

func (p *pool) crew(target *ring.Table) crew {
	var slots int
	for slot := range target.Members() {
		slots = slot + 1
	}
	c := crew{number: map[string]int{}, bySlot: make([]int, slots), takes: make([]bool, slots)}
	c.unready = make([]bool, slots)
	s := p.e.m.state
	for id, w := range p.workers() {
		c.leaving = append(c.leaving, w.state == workerLeaving)
		c.number[id] = len(c.ids)
		c.ids = append(c.ids, id)
		if slot, ok := target.Slot(id); ok {
			c.bySlot[slot], c.takes[slot] = c.number[id], w.state == workerActive
			c.unready[slot] = s.atLeast(versions.Readiness) && (!c.takes[slot] || s.isStarting(p.name, id))
		}
	}
	return c
}

// free takes everything from workers that have stopped or are gone, and answers how much that was.
func (p *pool) free(workers ...string) (partitions int) {
	gone := make(map[string]none, len(workers))
	for _, worker := range workers {
		gone[worker] = none{}
	}
	// Nearly all partitions are with their targets. A look at the map for each would take the longest.
	target := p.target()
	ids := idsBySlot(target)
	slots := make([]bool, len(ids))
	for slot, id := range ids {
		_, slots[slot] = gone[id]
	}
	for chunk := range p.chunks {
		parts := p.chunk(chunk)
		for i := range parts {
			part, partition := &parts[i], chunk*chunkPartitions+i
			slot, takes := target.OwnerOf(partition), false
			if slot != ring.None && part.owner == ids[slot] {
				takes = slots[slot]
			} else if part.owner != "" {
				_, takes = gone[part.owner]
			}
			if takes {
				p.setPart(partition, partRecord{token: part.token})
				partitions++
			}
		}
	}
	return partitions
}

// acknowledgePartitions takes back what a worker says it has stopped working on. The token names the ownership, so what comes late or twice gives nothing
// away that was granted anew.
func (e *effects) acknowledgePartitions(op command.PoolAcknowledge) command.Reply {
	if problem := tooMany("partitions in one acknowledgement", len(op.Releases), command.MaxReleases); problem != nil {
		return *problem
	}
	p, _, problem := e.findMember(op.Member)
	if problem != nil {
		return *problem
	}
	var released []uint32
	for _, r := range op.Releases {
		if r.Partition >= p.record.partitions {
			continue
		}
		part := p.part(int(r.Partition))
		if part.owner == op.Member.Worker && part.token == r.Token {
			p.setPart(int(r.Partition), partRecord{token: part.token})
			released = append(released, r.Partition)
			if part.draining != 0 {
				p.observe(PoolHandover, 1, e.m.state.now-part.draining)
			}
		}
	}
	if len(released) > 0 {
		p.clearBlame(released...)
		p.advance()
	}
	p.close()
	return command.Map(text("released"), command.Integer(int64(len(released))),
		text("version"), command.Integer(int64(p.record.version)))
}

// grantPools makes the grants of partitions that had to wait for this entry, before any of its commands.
func (m *machine) grantPools() {
	if m.state.poolsWait.Len() == 0 {
		return
	}
	e := m.begin(command.Position{Index: m.state.index}, command.Request{})
	var names []string
	m.state.poolsWait.All(func(name string, _ none) bool {
		names = append(names, name)
		return true
	})
	for _, name := range names {
		if e.touchPool(name); e.hasEndedEnough() {
			break
		}
	}
	e.publish()
}

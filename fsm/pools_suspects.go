package fsm

import (
	"cmp"
	"slices"
	"strings"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/canonical"
	"github.com/coordd/coordd/fsm/internal/table"
	"github.com/coordd/coordd/fsm/internal/versions"
	"github.com/coordd/coordd/ring"
)

// A pool counts for each partition how many of its owners in a row have died soon after getting
// it. An owner that releases the partition or survives it clears the count. A partition that kills
// its owners takes part in every death, and so gets far ahead of those that only move along with
// it. If workers die of something else, many partitions keep pace.

const (
	soonMs           = 30_000 // an owner that outlives its grant by this long clears the count
	minSuspectDeaths = 5
	minSuspectStreak = 24
	maxSuspects      = 10

	// The grant of a single suspect is delayed only in a pool in which it is at most 1% of the work.
	// A high count is not enough: if all workers keep dying, a partition that the ring never moves
	// gets one too. Unlike the cause, it misses most deaths.
	minPartitionsForDelay = 100
	minDelayStreak        = 12
	firstDelayMs          = 20_000
	maxDelayMs            = 300_000

	grantMarkMs       = 5000 // the precision of the time of a grant
	grantMarkMemoryMs = 300_000
)

// blameRecord lists the partitions of a pool that have a count of deaths, in rising order.
type blameRecord struct {
	partitions []blamedPartition
	reviewAt   command.Instant // when counts are next cleared

	delayed      uint32 // the partition whose grant waits for delayedUntil
	delayedUntil command.Instant
}

type blamedPartition struct {
	partition, deaths uint32
	streak            uint32 // those of deaths since a worker last died while another one owned it
}

func newBlameTable(j *table.Journal) *table.Map[string, blameRecord] {
	return table.NewMap(j, 61, strings.Compare, func(c *canonical.Coder, k *string, r *blameRecord) {
		c.Text(k)
		canonical.List(c, &r.partitions, func(c *canonical.Coder, b *blamedPartition) {
			c.Uint32(&b.partition)
			c.Uint32(&b.deaths)
			c.Uint32(&b.streak)
		})
		c.Int((*int64)(&r.reviewAt))
		c.Uint32(&r.delayed)
		c.Int((*int64)(&r.delayedUntil))
	})
}

func (s *reader) blameOf(pool string) (r blameRecord) {
	if s.blame.Len() > 0 {
		r, _ = s.blame.Get(pool)
	}
	return r
}

func (p *pool) setBlame(r blameRecord) {
	if blame := p.e.m.state.blame; len(r.partitions) == 0 {
		blame.Remove(p.name)
	} else {
		blame.Put(p.name, r)
	}
}

// suspects returns the partitions whose counts stand out, worst first. If workers die faster than
// the pool rebalances, every partition counts many deaths, and only the streak tells them apart.
func (r blameRecord) suspects() []blamedPartition {
	suspects := r.leaders(minSuspectDeaths, func(b blamedPartition) uint32 { return b.deaths })
	if suspects == nil {
		return r.leaders(minSuspectStreak, func(b blamedPartition) uint32 { return b.streak })
	}
	return suspects
}

// explainedBy returns the partitions whose counts mean nothing once the given one is taken out. If
// it is a suspect, those include all that only moved along with it, or they would take its place.
func (r blameRecord) explainedBy(partition uint32) []uint32 {
	isSuspect := map[uint32]bool{}
	for _, b := range r.suspects() {
		isSuspect[b.partition] = true
	}
	explained := []uint32{partition}
	for _, b := range r.partitions {
		if isSuspect[partition] && !isSuspect[b.partition] {
			explained = append(explained, b.partition)
		}
	}
	return explained
}

// leaders returns the partitions that have more than half of the highest count, if that is at least
// minimum. It returns nil if they are too many to be the cause.
func (r blameRecord) leaders(
	minimum uint32, count func(blamedPartition) uint32,
) (leaders []blamedPartition) {
	var highest uint32
	for _, b := range r.partitions {
		highest = max(highest, count(b))
	}
	for _, b := range r.partitions {
		if highest >= minimum && 2*count(b) > highest {
			leaders = append(leaders, b)
		}
		if len(leaders) > maxSuspects {
			return nil
		}
	}
	slices.SortStableFunc(leaders, func(a, b blamedPartition) int {
		return cmp.Compare(count(b), count(a))
	})
	return leaders
}

// grantMark says that the grants from a token on were made at an instant, or up to grantMarkMs
// later. A few marks take the place of a time in the row of each partition.
type grantMark struct {
	token command.Token
	at    command.Instant
}

func newGrantMarkTable(j *table.Journal) *table.Map[string, []grantMark] {
	return table.NewMap(j, 62, strings.Compare, func(c *canonical.Coder, k *string, r *[]grantMark) {
		c.Text(k)
		canonical.List(c, r, func(c *canonical.Coder, m *grantMark) {
			c.Uint((*uint64)(&m.token))
			c.Int((*int64)(&m.at))
		})
	})
}

// markGrants records that the pool has made grants in this entry.
func (p *pool) markGrants() {
	s := p.e.m.state
	if !s.atLeast(versions.Jobs) {
		return
	}
	marks, _ := s.grantMarks.Get(p.name)
	if len(marks) > 0 && s.now < marks[len(marks)-1].at.Add(grantMarkMs) {
		return
	}
	for len(marks) > 0 && marks[0].at.Add(grantMarkMemoryMs) < s.now {
		marks = marks[1:]
	}
	s.grantMarks.Put(p.name, slices.Concat(marks, []grantMark{{s.token(), s.now}}))
}

// isRecent reports whether the grant with a token was made less than soonMs before an instant.
func isRecent(marks []grantMark, token command.Token, instant command.Instant) bool {
	later, _ := slices.BinarySearchFunc(marks, token+1, func(m grantMark, token command.Token) int {
		return cmp.Compare(m.token, token)
	})
	return later > 0 && instant < marks[later-1].at.Add(soonMs)
}

// lastOwned describes the partitions that a worker owned when it died.
type lastOwned struct {
	partitions uint32
	deaths     uint32 // their highest count
	delayed    bool   // one of them is the single suspect, and its next grant waits
}

// blamePartitions counts the deaths of workers, given when each last ran, against the partitions
// that they own.
func (p *pool) blamePartitions(deaths map[string]command.Instant) (owned map[string]lastOwned) {
	s := p.e.m.state
	marks, _ := s.grantMarks.Get(p.name)
	r := s.blameOf(p.name)
	earlierCounts := r.partitions
	r.partitions, owned = nil, map[string]lastOwned{}
	p.e.work.steps += int(p.record.partitions)
	for partition := range p.record.partitions {
		b := blamedPartition{partition: partition}
		if len(earlierCounts) > 0 && earlierCounts[0].partition == partition {
			b, earlierCounts = earlierCounts[0], earlierCounts[1:]
		}
		part := p.part(int(partition))
		if lastRan, died := deaths[part.owner]; died {
			b.deaths, b.streak = b.deaths+1, b.streak+1
			if !isRecent(marks, part.token, lastRan) {
				b.deaths = 0
			}
			o := owned[part.owner]
			owned[part.owner] = lastOwned{partitions: o.partitions + 1, deaths: max(o.deaths, b.deaths)}
		} else if part.owner != "" {
			b.streak = 0
		}
		if b.deaths > 0 {
			r.partitions = append(r.partitions, b)
		}
	}
	if suspects := r.suspects(); len(suspects) == 1 && suspects[0].streak >= minDelayStreak &&
		p.record.partitions >= minPartitionsForDelay {
		owner := p.part(int(suspects[0].partition)).owner
		if _, died := deaths[owner]; died {
			delay := int64(firstDelayMs) << min(2*(suspects[0].streak-minDelayStreak), 8)
			r.delayed, r.delayedUntil = suspects[0].partition, s.now.Add(min(delay, maxDelayMs))
			owned[owner] = lastOwned{partitions: owned[owner].partitions, delayed: true}
		}
	}
	if r.reviewAt == 0 {
		r.reviewAt = s.now.Add(grantMarkMs)
	}
	p.setBlame(r)
	return owned
}

// spreadSuspects adds pins for the next target, which deal out the partitions that have lost their
// target and several owners. The ring would keep moving the same ones together, so that the cause
// could not be told from the rest.
func (p *pool) spreadSuspects(members []ring.Member, pins []ring.Pin) []ring.Pin {
	s, target := p.e.m.state, p.target()
	blamed := s.blameOf(p.name).partitions
	if len(blamed) == 0 {
		return pins
	}
	var started []string
	stays, pinned := map[string]bool{}, map[int]bool{}
	for _, member := range members {
		stays[member.ID] = true
		if w, _ := p.worker(member.ID); w.state == workerActive && !s.isStarting(p.name, member.ID) {
			started = append(started, member.ID)
		}
	}
	for _, pin := range pins {
		pinned[pin.Partition] = true
	}
	for _, b := range blamed {
		partition := int(b.partition)
		if slot := target.OwnerOf(partition); b.deaths > 1 && len(started) > 1 && !pinned[partition] &&
			slot != ring.None && !stays[target.Member(slot).ID] {
			choice := link(s.index, uint64(partition)) % uint64(len(started))
			pins = append(pins, ring.Pin{Partition: partition, ID: started[choice]})
		}
	}
	return pins
}

// reviewBlame clears the counts of the partitions whose owners have survived them. It returns when
// it must run again, or 0.
func (p *pool) reviewBlame() (next command.Instant) {
	s := p.e.m.state
	r := s.blameOf(p.name)
	if len(r.partitions) == 0 {
		return 0
	}
	if r.reviewAt <= s.now {
		marks, _ := s.grantMarks.Get(p.name)
		renewed := map[string]command.Instant{}
		for id, w := range p.workers() {
			session, _ := s.sessions.Get(w.session)
			renewed[id] = session.renewed()
		}
		r.partitions = slices.DeleteFunc(slices.Clone(r.partitions), func(b blamedPartition) bool {
			part := p.part(int(b.partition))
			return part.owner != "" && !isRecent(marks, part.token, renewed[part.owner])
		})
		r.reviewAt = s.now.Add(grantMarkMs)
		p.setBlame(r)
	}
	if r.delayedUntil > s.now {
		next = r.delayedUntil
	}
	// Nothing can be cleared before a grant, which runs this again.
	if slices.ContainsFunc(r.partitions, func(b blamedPartition) bool {
		return p.part(int(b.partition)).owner != ""
	}) {
		next = earlierOf(next, r.reviewAt)
	}
	return next
}

// clearBlame forgets the deaths of the owners of partitions.
func (p *pool) clearBlame(partitions ...uint32) {
	r := p.e.m.state.blameOf(p.name)
	if len(r.partitions) == 0 {
		return
	}
	slices.Sort(partitions)
	cleared := func(b blamedPartition) bool {
		_, found := slices.BinarySearch(partitions, b.partition)
		return found
	}
	if !slices.ContainsFunc(r.partitions, cleared) {
		return
	}
	r.partitions = slices.DeleteFunc(slices.Clone(r.partitions), cleared)
	if cleared(blamedPartition{partition: r.delayed}) {
		r.delayed, r.delayedUntil = 0, 0
	}
	p.setBlame(r)
}

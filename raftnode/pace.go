package raftnode

import (
	"time"

	"github.com/coordd/coordd/fsm"
)

const (
	// The machine should be busy with one entry for as long as a commit takes, and within these
	// bounds. Meanwhile it does nothing for others, so shorter is better, unless it then had to wait
	// for the disks.
	leastApplyTime = 2 * time.Millisecond
	mostApplyTime  = 10 * time.Millisecond
	// When nothing but bulk work has come for unhurriedAfter, an entry may take unhurriedApplyTime.
	// Pipelines then pay for fewer commits.
	unhurriedAfter     = time.Second
	unhurriedApplyTime = 6 * time.Millisecond
	// leastEntryWeight is let into an entry however slow the machine is. Smaller ones would cost
	// more than they do.
	leastEntryWeight = 256
	// tellingWeight is the weight from which on an entry says how fast the machine is.
	tellingWeight = 64
)

// pace knows how much the machine lately did in how long, and how fast entries are committed. The
// proposer's goroutine uses it.
type pace struct {
	each   float64       // nanoseconds for a weight of 1; 0 before the first entry
	commit time.Duration // 0 before the first entry
}

// committed notes how long an entry was under way before the machine had it. On a busy node entries
// wait for more than the disks, so the shortest time counts, and is forgotten within some hundred.
func (p *pace) committed(took time.Duration) {
	if took > p.commit && p.commit > 0 {
		took = p.commit + (took-p.commit)/256
	}
	p.commit = took
}

// applied notes how long an entry took. What was slow counts at once, and is forgotten within some
// entries.
func (p *pace) applied(weight int, took time.Duration) {
	if weight < tellingWeight {
		return
	}
	each := float64(took) / float64(weight)
	if each < p.each {
		each = p.each + (each-p.each)/8
	}
	p.each = each
}

// weight is how much the next entry may hold.
func (p *pace) weight() int { return p.weightFor(leastApplyTime) }

// entryWeight is pace.weight, and more while no client waits for single commands.
func (p *proposer) entryWeight() int {
	if p.clock.monotonic()-p.backoff.hurriedAt > unhurriedAfter {
		return p.pace.weightFor(unhurriedApplyTime)
	}
	return p.pace.weight()
}

// weightFor is how much keeps the machine busy for a commit, and for at least so long.
func (p *pace) weightFor(least time.Duration) int {
	if p.each == 0 {
		return maxEntryWeight
	}
	busy := min(max(p.commit, least), mostApplyTime)
	return int(min(max(float64(busy)/p.each, leastEntryWeight), maxEntryWeight))
}

// run is what an entry did, and how long the machine of this node was busy with it. It has
// no events.
type run struct {
	fsm.Draft
	took   time.Duration
	handed string // see handedOver
}

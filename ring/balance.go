package ring

import (
	"cmp"
	"math"
	"slices"
)

// BalanceOptions are the options of [Table.Balance].
type BalanceOptions struct {
	// Tolerance is how far a member's load may exceed its share before it gives partitions away, in
	// percent. It then gives away enough to be within half of that. A value below 1 counts as 1.
	Tolerance int
	// MaxMoves limits the moves of one call. 0 means [DefaultConcurrentMoves].
	MaxMoves int
	// Pins name partitions that stay where they are. Their load counts.
	Pins []Pin
	// Fixed names members whose load is not known. They keep their partitions and get no others, and
	// the remaining members are leveled among themselves.
	Fixed []string
}

// Balance returns a table in which overloaded members have given few partitions to members with
// room. loads is indexed by partition. A member is overloaded if it exceeds its share of the total
// load by more than the tolerance, both recently and in the long-term average, and by more than
// twice the deviation of its samples. So neither random fluctuation nor a short burst moves
// anything.
//
// It returns t itself if nothing should move, if there is not one load for each partition, or if a
// partition has fewer than three samples. Follow a balanced table with [Table.NextScaled].
func (t *Table) Balance(loads []Load, options BalanceOptions) *Table {
	if t.members < 2 || len(loads) != len(t.owners) {
		return t
	}
	loads, shares := t.withoutFixed(loads, options.Fixed)
	if slices.ContainsFunc(loads, func(l Load) bool { return l.Samples < minSamples }) {
		return t
	}
	b := newBalancer(t, loads, shares, options)
	b.relieveAll(func(m *bearer) bool {
		return m.load-m.share > max(2*m.slack, m.noise) && m.longExcess > 2*m.slack+m.noise/8
	})
	if slices.Equal(b.owners, t.owners) {
		return t
	}
	// Otherwise members just within the tolerance would follow one by one.
	b.relieveAll(func(m *bearer) bool { return m.load-m.share > max(m.slack, m.noise/2) })
	next := *t
	next.owners, next.last, next.known = b.owners, slices.Clone(t.last), slices.Clone(t.known)
	next.held = make([]uint32, len(t.held))
	for _, owner := range next.owners {
		next.held[owner]++
	}
	return (&change{before: t.owners, table: &next}).finish()
}

// withoutFixed returns the loads and the shares, by slot, in which fixed members have no part.
func (t *Table) withoutFixed(loads []Load, fixed []string) ([]Load, []float64) {
	shares := t.Shares()
	if len(fixed) == 0 {
		return loads, shares
	}
	for _, id := range fixed {
		if slot, ok := t.Slot(id); ok {
			shares[slot] = 0
		}
	}
	var total float64
	for _, share := range shares {
		total += share
	}
	for slot, share := range shares {
		if share > 0 {
			shares[slot] = share / total
		}
	}
	loads = slices.Clone(loads)
	for p, owner := range t.owners {
		if shares[owner] == 0 {
			loads[p] = Load{Samples: minSamples}
		}
	}
	return loads, shares
}

// bearer is a member during balancing. Loads are in the unit of Load.Mean.
type bearer struct {
	slot  uint16
	held  int
	load  int64
	share int64 // of the total load
	slack int64 // half of the tolerance
	noise int64 // twice the standard deviation of a sample of load
	// longExcess is by how much its long-term average exceeded, before any move, what is unavoidable:
	// its share, or more if its largest partition would exceed the share of every member.
	longExcess int64
	// bulk is the load of the partitions that are pinned or larger than slack. Any other partition
	// fits on a member that is not above its share.
	bulk    int64
	movable []uint16 // partitions that have load and no pin; relieve sorts them by rising load
}

// room is the load that the member can take, or if negative, should give away.
func (m *bearer) room() int64 { return m.share + m.slack - m.load }

// balancer holds the state of one call of Balance.
type balancer struct {
	loads     []Load
	owners    []uint16
	members   []*bearer
	queue     []*bearer // members to relieve
	movesLeft int
}

func newBalancer(t *Table, loads []Load, shares []float64, options BalanceOptions) *balancer {
	b := &balancer{
		loads: loads, owners: slices.Clone(t.owners),
		movesLeft: cmp.Or(options.MaxMoves, DefaultConcurrentMoves(len(loads))),
	}
	var total int64
	for p := range t.owners {
		total += b.loadOf(uint16(p))
	}
	tolerance := float64(min(max(1, options.Tolerance), 200)) / 100
	bySlot := make([]*bearer, len(t.known))
	for slot := range t.Members() {
		share := float64(float64(total) * shares[slot])
		bySlot[slot] = &bearer{
			slot: uint16(slot), held: int(t.held[slot]), share: max(1, int64(share)),
			slack: int64(float64(share*tolerance)) / 2,
		}
		if shares[slot] > 0 {
			b.members = append(b.members, bySlot[slot])
		}
	}
	pinned := make([]bool, len(loads))
	for _, pin := range options.Pins {
		if _, ok := t.Slot(pin.ID); ok && pin.Partition >= 0 && pin.Partition < len(pinned) {
			pinned[pin.Partition] = true
		}
	}
	variances := make([]float64, len(t.known))
	for p, owner := range t.owners {
		m, load := bySlot[owner], b.loadOf(uint16(p))
		m.load += load
		variances[owner] += square(min(loads[p].Deviation, MaxLoad*loadScale))
		if pinned[p] || load > m.slack {
			m.bulk += load
		}
		if !pinned[p] && load > 0 {
			m.movable = append(m.movable, uint16(p))
		}
	}
	for _, m := range b.members {
		m.noise = 2 * int64(math.Sqrt(variances[m.slot]))
	}
	b.measureLongExcess(shares)
	return b
}

func (b *balancer) loadOf(partition uint16) int64 {
	return int64(min(b.loads[partition].Mean, MaxLoad*loadScale))
}

func (b *balancer) measureLongExcess(shares []float64) {
	var total int64
	sums, largest := make([]int64, len(shares)), make([]int64, len(shares))
	for p, owner := range b.owners {
		load := int64(min(b.loads[p].LongMean, MaxLoad*loadScale))
		total, sums[owner], largest[owner] = total+load, sums[owner]+load, max(largest[owner], load)
	}
	largestShare := slices.Max(shares)
	for _, m := range b.members {
		scale := max(float64(total), float64(largest[m.slot])/largestShare)
		m.longExcess = sums[m.slot] - int64(float64(scale*shares[m.slot]))
	}
}

// relieveAll relieves the members that are overloaded, the most overloaded first.
func (b *balancer) relieveAll(overloaded func(*bearer) bool) {
	b.queue = slices.DeleteFunc(slices.Clone(b.members), func(m *bearer) bool {
		return !overloaded(m)
	})
	slices.SortStableFunc(b.queue, compareRoom)
	for i := 0; i < len(b.queue); i++ { // displace appends to the queue
		b.relieve(b.queue[i])
	}
}

func compareRoom(a, b *bearer) int { return cmp.Compare(a.room(), b.room()) }

// relieve moves partitions away from a member until it is near its share, or near the load of the
// large partitions that it has to keep.
func (b *balancer) relieve(from *bearer) {
	slices.SortFunc(from.movable, func(p, q uint16) int {
		return cmp.Or(cmp.Compare(b.loadOf(p), b.loadOf(q)), cmp.Compare(p, q))
	})
	// The load may be underestimated, so the goal is lower by the error of the average.
	goal, stuck, initial := from.share+max(0, from.slack-from.noise/3), false, from.load
	for from.load > goal && from.held > 1 && b.movesLeft > 0 {
		to := slices.MaxFunc(b.members, compareRoom)
		i, fits := b.choose(from, from.load-goal, to.room())
		switch {
		case !stuck && from.bulk > goal && (!fits || b.loadOf(from.movable[i]) <= from.slack):
			// Giving away small partitions cannot be enough.
			if b.displace(from) {
				continue
			}
			if from.load == initial && from.load <= from.bulk+2*from.slack {
				return // it is within the tolerance of what it has to keep
			}
			goal, stuck = from.bulk+from.slack, true
		case fits:
			b.move(from, i, to)
		default:
			return
		}
	}
}

// choose returns the index in from.movable of the partition to give away: the smallest one that
// removes the excess, or else the largest one, among those that fit into room.
func (b *balancer) choose(from *bearer, excess, room int64) (index int, fits bool) {
	firstOfAtLeast := func(load int64) int {
		i, _ := slices.BinarySearchFunc(from.movable, load, func(p uint16, load int64) int {
			return cmp.Compare(b.loadOf(p), load)
		})
		return i
	}
	fitting := firstOfAtLeast(room + 1)
	return min(firstOfAtLeast(excess), fitting-1), fitting > 0
}

// displace moves a large partition to a member that has no room for it, but can make room by
// giving away small ones. It returns false if no such move is a clear improvement.
func (b *balancer) displace(from *bearer) bool {
	// With different shares, the relatively emptiest member may be too small for the partition.
	candidates := []*bearer{
		slices.MinFunc(b.members, func(x, y *bearer) int {
			return cmp.Compare(x.fill(x.bulk), y.fill(y.bulk))
		}),
		slices.MinFunc(b.members, func(x, y *bearer) int {
			return cmp.Compare(x.bulk-x.share, y.bulk-y.share)
		}),
	}
	var to *bearer
	index, best := 0, from.fill(from.bulk-max(from.slack, from.noise))
	for i := len(from.movable) - 1; i >= 0 && b.loadOf(from.movable[i]) > from.slack; i-- {
		load := b.loadOf(from.movable[i])
		for _, m := range candidates {
			if worse := max(from.fill(from.bulk-load), m.fill(m.bulk+load)); worse < best {
				to, index, best = m, i, worse
			}
		}
	}
	if to == nil {
		return false
	}
	b.move(from, index, to)
	b.queue = append(b.queue, to)
	return true
}

// fill returns a load as a multiple of the member's share.
func (m *bearer) fill(load int64) float64 { return float64(load) / float64(m.share) }

// move gives from.movable[index] to another member.
func (b *balancer) move(from *bearer, index int, to *bearer) {
	partition := from.movable[index]
	load := b.loadOf(partition)
	from.movable = slices.Delete(from.movable, index, index+1)
	to.movable = append(to.movable, partition)
	from.held, to.held = from.held-1, to.held+1
	from.load, to.load = from.load-load, to.load+load
	if load > from.slack {
		from.bulk -= load
	}
	if load > to.slack {
		to.bulk += load
	}
	b.owners[partition] = to.slot
	b.movesLeft--
}

package ring

// Shares returns the fraction of the whole that each member should bear, by slot. It follows the
// weights and the zone rule. The fractions of the members add up to 1, and other slots have 0.
func (t *Table) Shares() []float64 {
	groups := membersByZone(t.known)
	if t.zones != ZonesEven {
		var all []int
		for slot := range t.Members() {
			all = append(all, slot)
		}
		groups = [][]int{all}
	}
	shares := make([]float64, len(t.known))
	for _, slots := range groups {
		var total uint64
		for _, slot := range slots {
			total += uint64(t.known[slot].Weight)
		}
		for _, slot := range slots {
			shares[slot] = float64(t.known[slot].Weight) / float64(total*uint64(len(groups)))
		}
	}
	return shares
}

// NextScaled is [Table.Next] for a table that [Table.Balance] has made uneven on purpose. Members
// that stay unchanged keep their proportions to each other, so the same members move nothing. A new
// or changed member gets its share of the partitions. It fails as Next does.
func (t *Table) NextScaled(members []Member, pins ...Pin) (*Table, error) {
	members, err := sorted(members)
	if err != nil {
		return nil, err
	}
	c := t.begin(members)
	if err := c.pin(pins); err != nil {
		return nil, err
	}
	if len(members) > 0 {
		c.apportionScaled(t)
		c.shed()
		c.place(maxScored)
	}
	return c.finish(), nil
}

// apportionScaled is apportion with weights that follow what the members hold.
func (c *change) apportionScaled(previous *Table) {
	const precision = 1 << 16 // fractions of a partition
	t := c.table
	partitions := float64(len(t.owners))
	before, after := previous.Shares(), t.Shares()
	shares := make([]share, len(t.known))
	for slot, member := range t.Members() {
		wanted := float64(partitions * after[slot])
		if old, ok := previous.Slot(member.ID); ok && previous.known[old] == member {
			wanted = min(partitions, float64(float64(t.held[slot])*(after[slot]/before[old])))
		}
		shares[slot] = share{weight: max(1, uint64(float64(wanted*precision))), held: int(t.held[slot])}
	}
	apportionByWeight(len(t.owners), shares)
	for slot := range t.Members() {
		if shares[slot].quota == 0 && float64(partitions*after[slot]) >= 1 {
			takeFromLargest(shares, slot)
		}
	}
	c.setRoom(shares)
}

// takeFromLargest gives a member one seat of the largest quota, so that scaling leaves no member
// idle.
func takeFromLargest(shares []share, slot int) {
	largest := 0
	for i := range shares {
		if shares[i].quota > shares[largest].quota {
			largest = i
		}
	}
	if shares[largest].quota > 1 {
		shares[largest].quota--
		shares[slot].quota++
	}
}

package schedule

const (
	// minLeftOver is the cost that a full batch must leave waiting to count towards a backlog. Random
	// arrivals near the log's capacity leave less.
	minLeftOver = maxBatchCost / 2
	// backlogBatches is how many such batches in a row are a backlog. A short burst fills fewer.
	backlogBatches = 4
)

// Backlogged reports whether commands keep arriving faster than the log and the state machine take
// them. It changes only with Start.
func (s *Scheduler) Backlogged() bool { return s.overfull >= backlogBatches }

// trackBacklog is called for each batch that starts. If the batch has room left, the remaining
// commands wait for their connections or names, and not for the log.
func (s *Scheduler) trackBacklog(b *Batch) {
	if b.full && s.waitingCost() >= minLeftOver {
		s.overfull = min(s.overfull+1, backlogBatches)
	} else {
		s.overfull = 0
	}
}

// waitingCost returns the cost of the ordinary requests that have no command in flight.
func (s *Scheduler) waitingCost() (cost int) {
	for it := range s.queue.All() {
		for i := len(it.replies); i < len(it.Profiles) && !it.inFlight; i++ {
			cost += it.Profiles[i].Cost
		}
	}
	return cost
}

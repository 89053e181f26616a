package grants

// outages is the kind of the command that commits the total of all outages.
const outages = "outages"

// applyOutages shortens the reservations for a minimum time by each new outage.
func (j *Judge) applyOutages(commands []indexed) {
	for _, command := range commands {
		added := command.OutagesMS - j.outagesMS
		if command.Kind != outages || added <= 0 {
			continue
		}
		j.outagesMS = command.OutagesMS
		for _, a := range j.acquires {
			if a.stage == kept {
				a.deadline = max(a.deadline-added, a.fixed)
			}
		}
	}
}

// fixedEnd returns a time by which a new reservation ends after any long outage. An interrupted
// holder may have a deadline that events do not show. Until the first outage, the machine version
// may be one that does not count them.
func (j *Judge) fixedEnd(entry Entry, a *acquire, reserved Event) int64 {
	if reserved.Reason != "floor" || a.interrupted || j.outagesMS == 0 {
		return reserved.DeadlineMS
	}
	return min(reserved.DeadlineMS, entry.NowMS+a.Delay)
}

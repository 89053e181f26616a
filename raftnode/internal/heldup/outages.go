package heldup

import (
	"time"

	"github.com/coordd/coordd/internal/pause"
)

// maxOutages bounds the memory of outages. The oldest are forgotten first.
const maxOutages = 4096

type interval struct{ start, end time.Duration }

// outages has the recent intervals in which something that should be continuous was not observed.
type outages struct {
	shortest    time.Duration // only longer intervals are recorded
	first, last time.Duration // observations; pause.Never until there is one
	past        []interval    // oldest first
}

func newOutages(shortest time.Duration) outages {
	return outages{shortest: shortest, first: pause.Never, last: pause.Never}
}

// observe ignores a time that is before the last one.
func (o *outages) observe(at time.Duration) {
	switch {
	case o.last == pause.Never:
		o.first = at
	case at-o.last > o.shortest:
		o.past = append(o.past[max(0, len(o.past)+1-maxOutages):], interval{o.last, at})
	}
	o.last = max(o.last, at)
}

// between returns how much of the time from from to now belongs to outages above a length. One of
// them may still last. The time before the first observation is no outage.
func (o *outages) between(from, now, longerThan time.Duration) (sum time.Duration) {
	if o.last == pause.Never {
		return 0
	}
	add := func(i interval) {
		if i.end-i.start > longerThan {
			sum += max(0, i.end-max(i.start, from))
		}
	}
	add(interval{o.last, now})
	for i := len(o.past) - 1; i >= 0 && o.past[i].end > from; i-- {
		add(o.past[i])
	}
	return sum
}

// unobserved returns how much of the time from from to now belongs to any outage, or precedes the
// first observation.
func (o *outages) unobserved(from, now time.Duration) time.Duration {
	if o.first == pause.Never {
		return now - from
	}
	return max(0, o.first-from) + o.between(from, now, o.shortest)
}
